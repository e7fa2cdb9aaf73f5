// Production is an HTTP server with a node that is set up for production: it encrypts, keeps its
// state, reports readiness, and drains before it stops. docs/library/production.md explains it.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/selkie-go/selkie"
)

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: shop IP SEED...")
	}
	if err := run(os.Args[1], os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}

func run(ip string, seeds []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	listener, err := net.Listen("tcp", net.JoinHostPort(ip, "8080"))
	if err != nil {
		return err
	}
	web := selkie.Service{Name: "web", Addr: netip.MustParseAddrPort(listener.Addr().String())}
	node, err := selkie.Start(ctx, selkie.Config{
		Bind:     net.JoinHostPort(ip, "7946"),
		Seeds:    seeds,
		Cluster:  "shop-production",
		KeyFile:  "key",
		DataDir:  "data",
		Services: []selkie.Service{web},
		Drained:  "starting",
		Log:      slog.Default(),
	})
	if err != nil {
		return err
	}
	defer node.Close()

	server := &http.Server{Handler: routes(ctx, node), ReadHeaderTimeout: 10 * time.Second}
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()
	if err := node.WaitReady(ctx); err != nil {
		return errors.Join(err, shutDown(node, server))
	}
	if err := node.Resume(); err != nil {
		return err
	}
	<-ctx.Done()
	return shutDown(node, server)
}

func routes(ctx context.Context, node *selkie.Node) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if err := errors.Join(ctx.Err(), node.Ready()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /members", func(w http.ResponseWriter, _ *http.Request) {
		for member := range node.Members() {
			fmt.Fprintln(w, member.Addr(), member.State)
		}
	})
	return mux
}

func shutDown(node *selkie.Node, server *http.Server) error {
	drainErr := node.Drain("shutting down")
	time.Sleep(3 * time.Second) // until all callers know
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	serverErr := server.Shutdown(ctx)
	leaveErr := node.Leave(context.Background())
	return errors.Join(drainErr, serverErr, leaveErr)
}
