package keyed_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed"
	"github.com/selkie-go/selkie/selkietest"
	"github.com/selkie-go/selkie/transport/mem"
)

type Session struct {
	User string
	Cart []string
}

func Example() {
	ctx := context.Background()
	conn, err := mem.NewNetwork().Listen(netip.MustParseAddrPort("10.0.0.1:7946"))
	if err != nil {
		log.Panic(err)
	}
	node, err := selkie.Start(ctx, selkie.Config{Transport: conn})
	if err != nil {
		log.Panic(err)
	}
	defer node.Close()
	if err := greet(ctx, node); err != nil {
		log.Panic(err)
	}
}

// The example has no output to check, because a lone node takes five real seconds to found a table.
func TestExampleRuns(t *testing.T) {
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		if err := greet(t.Context(), c.Members()[0].Node()); err != nil {
			t.Error(err)
		}
	})
}

func greet(ctx context.Context, node *selkie.Node) error {
	const token = "5f2c"
	sessions, err := keyed.Open(node, "sessions", keyed.Config[Session]{})
	if err != nil {
		return err
	}
	err = sessions.Set(ctx, token, Session{User: "ada"}, time.Hour)
	if err != nil {
		return err
	}

	session, exists, err := sessions.Get(ctx, token)
	switch {
	case errors.Is(err, keyed.ErrLost):
		log.Print("please log in again") // Both copies have failed.
	case err != nil:
		return err // The table cannot tell at the moment.
	case exists:
		fmt.Println("welcome back,", session.User)
	}
	return nil
}
