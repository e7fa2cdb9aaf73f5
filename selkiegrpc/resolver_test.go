package selkiegrpc_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/status"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/selkiegrpc"
	"github.com/selkie-go/selkie/transport/mem"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const gossipPort, rpcPort = 7946, 50051

func address(host byte, port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), port)
}

// A port of a network in memory is a net.Listener.
type port struct{ *mem.Conn }

func (p port) Addr() net.Addr { return net.TCPAddrFromAddrPort(p.LocalAddr()) }

// A site is a network in virtual time. Host 1 is the seed, and host 9 calls.
type site struct {
	t       *testing.T
	network *mem.Network
	caller  *selkie.Node
}

func atSite(t *testing.T, test func(*site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, network: mem.NewNetwork()}
		s.network.Latency = time.Millisecond
		test(s)
	})
}

func (s *site) open(at netip.AddrPort) port {
	conn, err := s.network.Listen(at)
	must(s.t, err)
	return port{conn}
}

func (s *site) join(host byte, services ...selkie.Service) *selkie.Node {
	node, err := selkie.Start(s.t.Context(), selkie.Config{
		Name: fmt.Sprint("host-", host), Transport: s.open(address(host, gossipPort)).Conn, Seeds: []string{"10.0.0.1"}, Services: services,
	})
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, node.Close()) })
	return node
}

type server struct {
	node *selkie.Node
	rpc  *grpc.Server
}

func (s *site) serve(host byte, options ...grpc.ServerOption) server {
	rpc, listener := grpc.NewServer(options...), s.open(address(host, rpcPort))
	grpc_health_v1.RegisterHealthServer(rpc, health.NewServer())
	go func() { _ = rpc.Serve(listener) }() // It ends with the test.
	s.t.Cleanup(rpc.Stop)
	return server{s.join(host, selkie.Service{Name: "greeter", Addr: listener.LocalAddr()}), rpc}
}

// dial starts the caller, and returns a connection at once.
func (s *site) dial(target, config string) *grpc.ClientConn {
	s.caller = s.join(9)
	return s.connect(target, selkiegrpc.Builder{Node: s.caller, ServiceConfig: config})
}

func (s *site) connect(target string, builder resolver.Builder) *grpc.ClientConn {
	from := s.open(address(9, 1))
	conn, err := grpc.NewClient(target,
		grpc.WithResolvers(builder), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) {
			return from.Dial(ctx, netip.MustParseAddrPort(to))
		}))
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, conn.Close()) })
	return conn
}

// call returns the host that has answered.
func (s *site) call(conn *grpc.ClientConn, key string) (host byte, err error) {
	ctx, cancel := context.WithTimeout(selkiegrpc.WithKey(s.t.Context(), key), 15*time.Second)
	defer cancel()
	var from peer.Peer
	_, err = grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{}, grpc.Peer(&from))
	if err != nil {
		return 0, err
	}
	return netip.MustParseAddrPort(from.Addr.String()).Addr().As4()[3], nil
}

// answering calls with and without keys for a time, and returns how many calls without a key each
// host has answered.
func (s *site) answering(conn *grpc.ClientConn, d time.Duration) map[byte]int {
	s.t.Helper()
	counts := make(map[byte]int)
	for end := time.Now().Add(d); time.Now().Before(end); <-time.After(50 * time.Millisecond) {
		_, err := s.call(conn, time.Now().String())
		must(s.t, err)
		host, err := s.call(conn, "")
		must(s.t, err)
		counts[host]++
	}
	return counts
}

func TestCallsNeverFailFromTheStartAndWithoutGossip(t *testing.T) {
	atSite(t, func(s *site) {
		for host := range byte(3) {
			s.serve(1 + host)
		}
		<-time.After(5 * time.Second)
		conn := s.dial("selkie:///greeter", "")
		if counts := s.answering(conn, 2*time.Second); min(counts[1], counts[2], counts[3]) < 8 {
			s.t.Errorf("the calls went to %v", counts)
		}
		isCut := func(from, to netip.AddrPort) bool {
			return from == address(9, gossipPort) || to == address(9, gossipPort)
		}
		s.network.Change(func(n *mem.Network) { n.Lost, n.CutStream = isCut, isCut })
		s.answering(conn, 90*time.Second)
		if usable := nodetest.Usable(s.caller, "greeter"); len(usable) > 0 {
			s.t.Errorf("the caller was not cut off: it has %v", usable)
		}
	})
}

func TestKeyGoesToItsOwnerOrToTheNextWithAConnection(t *testing.T) {
	atSite(t, func(s *site) {
		servers := []server{s.serve(1), s.serve(2), s.serve(3)}
		<-time.After(5 * time.Second)
		conn := s.dial("selkie:///greeter", "")
		for _, broken := range []byte{0, 2} {
			if broken > 0 {
				servers[broken-1].rpc.Stop()
				<-time.After(time.Second)
			}
			for i := range 50 {
				host, err := s.call(conn, fmt.Sprint(i))
				must(s.t, err)
				owners := s.caller.OwnersOf("greeter", fmt.Sprint(i), 2)
				if owners[0].Addr() == address(broken, gossipPort) {
					owners = owners[1:]
				}
				if owners[0].Addr() != address(host, gossipPort) {
					s.t.Fatalf("key %d went to host %d, want %v", i, host, owners[0])
				}
			}
		}
	})
}

// proxied does to a resolver what gRPC does if HTTPS_PROXY is set: it gives all endpoints the
// address of the proxy.
type proxied struct {
	resolver.Builder
	resolver.ClientConn
}

func (p proxied) Build(target resolver.Target, conn resolver.ClientConn, options resolver.BuildOptions) (resolver.Resolver, error) {
	p.ClientConn = conn
	return p.Builder.Build(target, p, options)
}

func (p proxied) UpdateState(state resolver.State) error {
	for _, e := range state.Endpoints {
		e.Addresses[0].Addr = address(8, 3128).String()
	}
	return p.ClientConn.UpdateState(state)
}

func TestEndpointsAreDialledWithoutAProxy(t *testing.T) {
	atSite(t, func(s *site) {
		s.serve(1)
		s.serve(2)
		<-time.After(5 * time.Second)
		conn := s.connect("selkie:///greeter", proxied{Builder: selkiegrpc.Builder{Node: s.join(9)}})
		if counts := s.answering(conn, time.Second); len(counts) != 2 {
			s.t.Errorf("the calls went to %v", counts)
		}
	})
}

func TestRestartedServerDoesNotWaitForTheBackoff(t *testing.T) {
	atSite(t, func(s *site) {
		s.serve(1)
		old := s.serve(2)
		conn := s.dial("selkie:///greeter", "")
		s.answering(conn, 5*time.Second)
		old.rpc.Stop()
		<-time.After(5 * time.Minute) // The backoff grows to two minutes.
		must(s.t, old.node.Close())
		s.serve(2)
		s.answering(conn, time.Second)
		if counts := s.answering(conn, time.Second); counts[2] < counts[1]-1 {
			s.t.Errorf("the calls went to %v", counts)
		}
	})
}

func (s *site) wantFailure(conn *grpc.ClientConn, reason string) {
	s.t.Helper()
	_, err := s.call(conn, "")
	if status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), reason) {
		s.t.Errorf("got %v, want Unavailable and %q", err, reason)
	}
}

func TestCallsSayWhyThereIsNoEndpointAndRecover(t *testing.T) {
	atSite(t, func(s *site) {
		conn := s.dial("selkie:///greeter", "")
		s.wantFailure(conn, "no seed has answered")
		s.join(1)
		<-time.After(time.Minute)
		s.wantFailure(conn, "greeter: the service has no endpoint")
		only := s.serve(2)
		<-time.After(time.Second)
		s.answering(conn, time.Second)
		must(s.t, only.node.Drain(""))
		<-time.After(time.Second)
		s.wantFailure(conn, "greeter: the service has no endpoint")
		must(s.t, only.node.Resume())
		<-time.After(time.Second)
		must(s.t, s.caller.Close())
		s.answering(conn, time.Second)
	})
}

func TestMistakesAreNamed(t *testing.T) {
	for _, c := range []struct{ target, config, want string }{
		{"selkie://greeter", "", "three slashes"},
		{"selkie:///Greeter:80", "", "not a valid service name"},
		{"selkie:///greeter", "{", "Builder.ServiceConfig"},
		{"selkie:///greeter", `{"loadBalancingConfig":[{"none":{}}]}`, "Builder.ServiceConfig"},
	} {
		atSite(t, func(s *site) {
			// The code of a resolver that cannot be built depends on the version of gRPC.
			_, err := s.call(s.dial(c.target, c.config), "")
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestRetryPolicyWorksBesideKeys(t *testing.T) {
	atSite(t, func(s *site) {
		var calls atomic.Int32
		flaky := grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, h grpc.UnaryHandler) (any, error) {
			if calls.Add(1)%2 == 1 {
				return nil, status.Error(codes.Unavailable, "try again")
			}
			return h(ctx, request)
		})
		s.serve(1, flaky)
		s.serve(2, flaky)
		<-time.After(5 * time.Second)
		conn := s.dial("selkie:///greeter", `{"methodConfig": [{"name": [{}], "retryPolicy": {
			"maxAttempts": 2, "initialBackoff": "0.01s", "maxBackoff": "1s", "backoffMultiplier": 1, "retryableStatusCodes": ["UNAVAILABLE"]}}]}`)
		for i := range 20 {
			host, err := s.call(conn, fmt.Sprint(i))
			must(s.t, err)
			if owner := s.caller.OwnersOf("greeter", fmt.Sprint(i), 1)[0]; owner.Addr() != address(host, gossipPort) {
				s.t.Fatalf("key %d went to host %d, want %v", i, host, owner)
			}
		}
	})
}
