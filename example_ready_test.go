package selkie_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/transport/mem"
)

// The seeds list both members. The first one may start the cluster because nothing runs at the other address.
func ExampleNode_WaitReady() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	network := mem.NewNetwork()
	cfg := selkie.Config{Seeds: []string{"10.0.0.1:7946", "10.0.0.2:7946"}, StrictBootstrap: true}

	for _, at := range cfg.Seeds {
		node := start(ctx, network, at, cfg)
		defer node.Close()
		if err := node.WaitReady(ctx); err != nil {
			log.Fatal(err) // it says why the node is not ready
		}
		fmt.Println(at, "is ready, and knows", len(node.Owners("job", 2)), "of 2 owners")
	}
	// Output:
	// 10.0.0.1:7946 is ready, and knows 1 of 2 owners
	// 10.0.0.2:7946 is ready, and knows 2 of 2 owners
}
