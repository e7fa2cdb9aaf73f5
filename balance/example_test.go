package balance_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/netip"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/balance"
)

// query stands for a call in any protocol.
func query(_ context.Context, at netip.AddrPort) (answer string, err error) {
	return fmt.Sprint("an answer from ", at), nil
}

func Example() {
	ctx := context.Background()
	// Usually other members offer the service, and this node has Seeds to find them.
	db := selkie.Service{Name: "db", Addr: netip.MustParseAddrPort("127.0.0.1:5432")}
	node, err := selkie.Start(ctx, selkie.Config{Bind: "127.0.0.1:0", Services: []selkie.Service{db}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	var load balance.Load // All calls of the client share it.
	set, err := node.Resolve(ctx, "db")
	if err != nil || set.Len() == 0 {
		fmt.Println("there is no endpoint:", err)
		return
	}
	endpoints := set.Pick(balance.Choices)
	load.Divert(endpoints)

	call := load.Begin(endpoints[0].Addr, false)
	answer, err := query(ctx, endpoints[0].Addr)
	call.End(balance.Outcome{IsAnswered: err == nil, HasFailed: err != nil, HasTimedOut: errors.Is(err, context.DeadlineExceeded)})
	fmt.Println(answer)
	// Output: an answer from 127.0.0.1:5432
}
