package selkie_test

import (
	"context"
	"fmt"
	"log"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie"
)

// When the second member drains, the first one learns which keys it has gained, and from whom.
func ExampleNode_WatchOwners() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	var before selkie.Ownership // no key has an owner yet
	for now := range first.WatchOwners(ctx) {
		for _, key := range []string{"banana", "cherry"} {
			if from, to := now.Moved(before, key, 1); len(to) > 0 && to[0].Self {
				fmt.Println("gained", key, "from", from)
			}
		}
		if now.Owns("cherry", 1) {
			break
		}
		before = now
		if err := second.Drain("maintenance"); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// gained banana from []
	// gained cherry from [10.0.0.2:7946 alive]
}

// Only the members that offer the service own its keys.
func ExampleNode_WatchOwnersOf() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	first, second := pair(ctx, selkie.Config{}, selkie.Config{})
	defer first.Close()
	defer second.Close()

	for now := range first.WatchOwnersOf(ctx, "cache") {
		owners := now.Owners("banana", 2)
		if fmt.Println(owners); len(owners) > 0 {
			break
		}
		if err := second.Offer(selkie.Service{Name: "cache", Addr: netip.MustParseAddrPort("10.0.0.2:6379")}); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// []
	// [10.0.0.2:7946 alive]
}
