// Hello prints the members of its cluster as they come and go. docs/library/guide.md begins with
// it:
//
//	go run ./examples/hello 127.0.0.1:7946
//	go run ./examples/hello 127.0.0.1:7947 127.0.0.1:7946
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/selkie-go/selkie"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: hello ADDRESS [SEED...]")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	node, err := selkie.Start(ctx, selkie.Config{
		Bind:    os.Args[1],  // this member's address
		Seeds:   os.Args[2:], // members to join
		Cluster: "default",
		KeyFile: os.Getenv("SELKIE_KEY_FILE"), // needed beyond loopback
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	for event := range node.Watch(ctx) { // until Ctrl-C or SIGTERM
		fmt.Println(event.Kind, event.Member)
	}
	if err := node.Leave(context.Background()); err != nil {
		log.Print(err)
	}
}
