// Grpc balances calls over the members that offer a service, and replaces servers without a failed call.
// It is a module of its own. In this directory, with GOWORK=off:
//
//	go run . serve :7946
//	go run . serve :7947 localhost:7946
//	go run . call :7948 localhost:7946
//
// Then stop a server, or start another. The service is the health service of gRPC, which needs no generated code.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	"github.com/selkie-go/selkie"
)

const service = "greeter"

// dial returns a connection that takes turns with the endpoints of the service, and follows them until ctx ends.
func dial(ctx context.Context, node *selkie.Node, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	endpoints := manual.NewBuilderWithScheme("selkie")
	go func() {
		for range node.Watch(ctx) {
			var state resolver.State
			for _, e := range withoutAccused(node.Endpoints(service)) {
				state.Addresses = append(state.Addresses, resolver.Address{Addr: e.Addr.String()})
			}
			endpoints.UpdateState(state)
		}
	}()
	return grpc.NewClient("selkie:///"+service, append(options,
		grpc.WithResolvers(endpoints),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"round_robin": {}}]}`),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
	)...)
}

// withoutAccused leaves out the suspects that a second member accuses too, but keeps at least half of the endpoints.
func withoutAccused(all []selkie.Endpoint) (kept []selkie.Endpoint) {
	spare := len(all) / 2
	for _, e := range all {
		if m := e.Member(); spare > 0 && m.State == selkie.Suspect && m.Cause != nil && m.Cause.Confirmed > 0 {
			spare--
		} else {
			kept = append(kept, e)
		}
	}
	return kept
}

// serve offers the service until ctx ends, and then shuts down.
func serve(ctx context.Context, node *selkie.Node, listener net.Listener, at netip.AddrPort) error {
	server := grpc.NewServer()
	defer server.Stop()
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	if err := node.Offer(selkie.Service{Name: service, Addr: at}); err != nil {
		return err
	}
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}

	if err := node.Drain("shutting down"); err != nil {
		return err
	}
	time.Sleep(3 * time.Second) // until all callers know
	server.GracefulStop()
	return node.Leave(context.WithoutCancel(ctx))
}

// call makes one call, and returns the address that has answered.
func call(ctx context.Context, conn *grpc.ClientConn) (net.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var from peer.Peer
	_, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{}, grpc.Peer(&from))
	return from.Addr, err
}

func runServer(ctx context.Context, node *selkie.Node) error {
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.AddrPortFrom(node.Self().Addr().Addr(), 0)))
	if err != nil {
		return err
	}
	return serve(ctx, node, listener, netip.MustParseAddrPort(listener.Addr().String()))
}

func runClient(ctx context.Context, node *selkie.Node) error {
	conn, err := dial(ctx, node)
	if err != nil {
		return err
	}
	for time.Sleep(time.Second); ctx.Err() == nil; time.Sleep(time.Second / 2) {
		if from, err := call(ctx, conn); err != nil {
			fmt.Println(err)
		} else {
			fmt.Println("answered by", from)
		}
	}
	return errors.Join(conn.Close(), node.Leave(context.WithoutCancel(ctx)))
}

func run(args []string) error {
	roles := map[string]func(context.Context, *selkie.Node) error{"serve": runServer, "call": runClient}
	if len(args) < 2 || roles[args[0]] == nil {
		return errors.New("usage: grpc serve|call BIND [SEED...]")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := selkie.Start(ctx, selkie.Config{Bind: args[1], Seeds: args[2:], Cluster: "default", Log: slog.Default()})
	if err != nil {
		return err
	}
	return errors.Join(roles[args[0]](ctx, node), node.Close())
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}
