// Grpc balances calls over the members that offer a service, and replaces servers without a failed
// call. It is a module of its own. In this directory, with GOWORK=off:
//
//	go run . serve :7946
//	go run . serve :7947 localhost:7946
//	go run . call :7948 localhost:7946
//
// Then stop a server, or start another. The service is the health service of gRPC, which needs no
// generated code.
package main

import (
	"cmp"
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
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/selkiegrpc"
)

// Only pings end the calls and streams of a machine that has died. A server closes the connection
// of a client that pings more often than it allows.
var (
	clientKeepalive = grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second})
	serverKeepalive = grpc.KeepaliveParams(keepalive.ServerParameters{Time: 30 * time.Second, Timeout: 5 * time.Second})
	allowKeepalive  = grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second})
)

// dial returns a connection that spreads calls over the endpoints of the service.
func dial(node *selkie.Node) (*grpc.ClientConn, error) {
	conn, err := grpc.NewClient("selkie:///greeter",
		grpc.WithResolvers(selkiegrpc.Builder{Node: node}),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		clientKeepalive)
	return conn, err
}

// call makes one call, and returns the address that has answered. All calls for one user go to the
// same server, and those without a user to any.
func call(ctx context.Context, conn *grpc.ClientConn, user string) (net.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	ctx = selkiegrpc.WithKey(ctx, user)
	var from peer.Peer
	_, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{}, grpc.Peer(&from))
	return from.Addr, err
}

func runClient(ctx context.Context, cfg selkie.Config) error {
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer node.Close()
	conn, err := dial(node)
	if err != nil {
		return err
	}
	for ; ctx.Err() == nil; time.Sleep(time.Second / 2) {
		for _, user := range []string{"", "ann"} {
			from, err := call(ctx, conn, user)
			fmt.Printf("user %q: answered by %v, error %v\n", user, from, err)
		}
	}
	return errors.Join(conn.Close(), node.Leave(context.WithoutCancel(ctx)))
}

// runServer offers the service until ctx ends, and then shuts down.
func runServer(ctx context.Context, cfg selkie.Config) error {
	host, _, err := net.SplitHostPort(cfg.Bind)
	if err != nil {
		return err
	}
	// The server listens at the IP of the node, which is loopback unless Bind has one.
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(cmp.Or(host, "127.0.0.1"), "0"))
	if err != nil {
		return err
	}
	server := grpc.NewServer(serverKeepalive, allowKeepalive)
	defer server.Stop()
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()

	cfg.Services = []selkie.Service{{Name: "greeter", Addr: netip.MustParseAddrPort(listener.Addr().String())}}
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer node.Close()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return shutDown(ctx, node, server)
	}
}

func shutDown(ctx context.Context, node *selkie.Node, server *grpc.Server) error {
	if err := node.Drain("shutting down"); err != nil {
		return err
	}
	time.Sleep(3 * time.Second)                 // until all callers know
	time.AfterFunc(10*time.Second, server.Stop) // for streams that never end
	server.GracefulStop()
	return node.Leave(context.WithoutCancel(ctx))
}

func run(args []string) error {
	roles := map[string]func(context.Context, selkie.Config) error{"serve": runServer, "call": runClient}
	if len(args) < 2 || roles[args[0]] == nil {
		return errors.New("usage: grpc serve|call BIND [SEED...]")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return roles[args[0]](ctx, selkie.Config{
		Bind: args[1], Seeds: args[2:], Cluster: "default", Log: slog.Default(),
		KeyFile: os.Getenv("SELKIE_KEY_FILE"), // A cluster of several machines needs a key.
	})
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}
