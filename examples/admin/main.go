// Admin is a member that shows its cluster in a browser. docs/library/admin.md explains it:
//
//	export SELKIE_ADMIN_TOKEN=$(openssl rand -hex 16)
//	go run ./examples/admin 127.0.0.1:7946 localhost:8001
//	go run ./examples/admin 127.0.0.1:7947 localhost:8002 127.0.0.1:7946
//	selkie members --admin http://localhost:8001/selkie
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
)

func main() {
	token := os.Getenv("SELKIE_ADMIN_TOKEN")
	if len(os.Args) < 3 || token == "" {
		log.Fatal("usage: SELKIE_ADMIN_TOKEN=TOKEN admin BIND HTTP [SEED...]")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := selkie.Start(ctx, selkie.Config{
		Bind: os.Args[1], Seeds: os.Args[3:], Cluster: "default", Log: slog.Default(),
		KeyFile: os.Getenv("SELKIE_KEY_FILE"), // A cluster of several machines needs a key.
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	mux := http.NewServeMux()
	mux.Handle("/selkie/", http.StripPrefix("/selkie", admin.New(node, admin.Options{Token: token})))
	l, err := net.Listen("tcp", os.Args[2])
	if err != nil {
		log.Print(err)
		return
	}
	go func() { log.Fatal(http.Serve(l, mux)) }()
	fmt.Printf("http://%v/selkie/\n", l.Addr())

	<-ctx.Done()
	_ = node.Leave(context.Background())
}
