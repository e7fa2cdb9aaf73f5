package selkie_test

import (
	"context"
	"fmt"
	"log"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/transport/mem"
)

// Each key has an order of owners, such as a primary and a replica. All members find the same
// order.
func ExampleNode_Owners() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	network := mem.NewNetwork() // Owners depend on addresses, and here these are fixed.
	var nodes []*selkie.Node
	for _, at := range []string{"10.0.0.1:7946", "10.0.0.2:7946"} {
		conn, err := network.Listen(netip.MustParseAddrPort(at))
		if err != nil {
			log.Fatal(err)
		}
		node, err := selkie.Start(ctx, selkie.Config{Transport: conn, Seeds: []string{"10.0.0.1:7946"}})
		if err != nil {
			log.Fatal(err)
		}
		defer node.Close()
		nodes = append(nodes, node)
	}

	if err := nodes[1].WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	for _, key := range []string{"banana", "cherry"} {
		owners := nodes[1].Owners(key, 2)
		fmt.Println(key, owners[0].Addr(), owners[1].Addr())
	}
	// Output:
	// banana 10.0.0.1:7946 10.0.0.2:7946
	// cherry 10.0.0.2:7946 10.0.0.1:7946
}

// When the first member drains, the second one learns which keys it has gained, and from whom.
func ExampleNode_WatchOwners() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	network := mem.NewNetwork() // Owners depend on addresses, and here these are fixed.
	var nodes []*selkie.Node
	for _, at := range []string{"10.0.0.1:7946", "10.0.0.2:7946"} {
		conn, err := network.Listen(netip.MustParseAddrPort(at))
		if err != nil {
			log.Fatal(err)
		}
		node, err := selkie.Start(ctx, selkie.Config{Transport: conn, Seeds: []string{"10.0.0.1:7946"}})
		if err != nil {
			log.Fatal(err)
		}
		defer node.Close()
		nodes = append(nodes, node)
	}

	var before selkie.Ownership // No key has an owner yet.
	for now := range nodes[1].WatchOwners(ctx) {
		for _, key := range []string{"banana", "cherry"} {
			if from, to := now.Moved(before, key, 1); len(to) > 0 && to[0].Self {
				fmt.Println("gained", key, "from", from)
			}
		}
		if now.Owns("banana", 1) {
			break
		}
		before = now
		if err := nodes[0].Drain("maintenance"); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// gained cherry from []
	// gained banana from [10.0.0.1:7946 alive]
}
