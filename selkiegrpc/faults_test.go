package selkiegrpc_test

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/selkiegrpc"
	"github.com/selkie-go/selkie/selkietest"
)

// A greeter is a program that serves the service "greeter", and calls it.
type greeter struct {
	server *grpc.Server
	client *grpc.ClientConn
}

func startGreeter(ctx context.Context, cfg selkie.Config) (*greeter, error) {
	machine := selkietest.MachineOf(ctx)
	listener, err := machine.Listen(rpcPort)
	if err != nil {
		return nil, err
	}
	cfg.Services = []selkie.Service{{Name: "greeter", Addr: netip.MustParseAddrPort(listener.Addr().String())}}
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	client, err := grpc.NewClient("selkie:///greeter",
		grpc.WithResolvers(selkiegrpc.Builder{Node: node}),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) {
			return machine.DialContext(ctx, "tcp", to)
		}))
	if err != nil {
		return nil, err
	}
	server := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	go func() { _ = server.Serve(listener) }() // It ends with the process.
	return &greeter{server, client}, nil
}

func (g *greeter) Close() error {
	g.server.Stop()
	return g.client.Close()
}

// answerers makes calls with and without keys, none of which may fail. It returns the members that
// have answered, in the order of their addresses.
func (g *greeter) answerers(t *testing.T) []netip.Addr {
	t.Helper()
	answered := make(map[netip.Addr]bool)
	for i := range 100 {
		for _, key := range []string{"", fmt.Sprint(i)} {
			ctx, cancel := context.WithTimeout(selkiegrpc.WithKey(t.Context(), key), time.Second)
			var from peer.Peer
			_, err := grpc_health_v1.NewHealthClient(g.client).Check(ctx, &grpc_health_v1.HealthCheckRequest{}, grpc.Peer(&from))
			cancel()
			must(t, err)
			answered[netip.MustParseAddrPort(from.Addr.String()).Addr()] = true
		}
	}
	return slices.SortedFunc(maps.Keys(answered), netip.Addr.Compare)
}

func TestCallsFollowTheServersThroughAKillAndAPartition(t *testing.T) {
	selkietest.Run(t, 4, startGreeter, func(t *testing.T, c *selkietest.Cluster[*greeter]) {
		members := c.Members()
		wantAnswersOf := func(servers ...*selkietest.Member[*greeter]) {
			t.Helper()
			var want []netip.Addr
			for _, m := range servers {
				want = append(want, m.Node().Self().Addr().Addr())
			}
			if got := members[0].Program().answerers(t); !slices.Equal(got, want) {
				t.Fatalf("the calls were answered by %v, want %v", got, want)
			}
		}
		wantAnswersOf(members...)

		members[3].Kill()
		time.Sleep(10 * time.Millisecond) // The connection is closed, but the member is not yet down.
		wantAnswersOf(members[:3]...)

		members[3].Restart()
		c.AwaitAgreement()
		wantAnswersOf(members...)

		c.Partition(members[3])
		c.AwaitAgreement()
		wantAnswersOf(members[:3]...)

		c.Heal()
		c.AwaitAgreement()
		c.Await("all servers answer again", func() bool { return len(members[0].Program().answerers(t)) == len(members) })
	})
}
