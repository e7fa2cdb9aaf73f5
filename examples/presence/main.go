// Presence is a chat whose page lists who is in a room, on any of its processes. The list is a
// table of package presence, and the messages are broadcasts. Run it in two terminals, open both
// pages, and then kill one process:
//
//	go run ./examples/presence localhost:8080 :7946 localhost:7947
//	go run ./examples/presence localhost:8081 :7947 localhost:7946
//
// It has no login, so anybody can take any name.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/selkie-go/selkie"
)

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: presence HTTP-ADDRESS CLUSTER-ADDRESS [SEED...]")
	}
	err := run(os.Args[1], selkie.Config{
		Bind: os.Args[2], Seeds: os.Args[3:], Cluster: "default",
		KeyFile: os.Getenv("SELKIE_KEY_FILE"), // A cluster of several machines needs a key.
	})
	if err != nil {
		log.Fatal(err)
	}
}

func run(httpAddr string, cfg selkie.Config) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	listener, err := net.Listen("tcp", httpAddr)
	if err != nil {
		return err
	}
	defer listener.Close()
	cfg.Name = listener.Addr().String()
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer node.Close()
	rooms, err := openChat(ctx, node)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: rooms.handler(), ReadHeaderTimeout: 10 * time.Second}
	defer server.Close()
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	fmt.Printf("http://%v/ is the page, and other processes join at %v\n", listener.Addr(), node.Self().Addr())
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return node.Leave(context.Background()) // Our users vanish from the other pages at once.
	}
}
