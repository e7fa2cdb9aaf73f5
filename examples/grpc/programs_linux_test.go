package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/selkiehttp"
)

// TestMain lets the test binary be one of the programs below, or the example, if that is its name.
// The arguments of the programs are their IP and their seeds.
func TestMain(m *testing.M) {
	programs := map[string]func(context.Context, selkie.Config) error{
		"server": embeddingServer, "plain": plainServer, "waiter": waiter, "caller": caller,
	}
	switch program := programs[os.Args[0]]; {
	case os.Args[0] == "example":
		main()
	case program == nil:
		m.Run()
	default:
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		err := program(ctx, selkie.Config{Name: os.Args[1], Bind: os.Args[1], Seeds: os.Args[2:], Cluster: "default", Insecure: true, Log: slog.Default()})
		stop()
		if err != nil {
			log.Fatal(err)
		}
	}
}

// servers answer over gRPC and HTTP, unless they are failing.
type servers struct {
	rpc       *grpc.Server
	isFailing atomic.Bool
}

func listen(ctx context.Context, ip string) (*servers, error) {
	s := new(servers)
	s.rpc = grpc.NewServer(serverKeepalive, allowKeepalive, grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, h grpc.UnaryHandler) (any, error) {
		if s.isFailing.Load() {
			return nil, status.Error(codes.Internal, "no database")
		}
		return h(ctx, request)
	}))
	grpc_health_v1.RegisterHealthServer(s.rpc, health.NewServer())
	web := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if s.isFailing.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})}
	for port, serve := range map[string]func(net.Listener) error{"9000": s.rpc.Serve, "8000": web.Serve} {
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(ip, port))
		if err != nil {
			return nil, err
		}
		go func() { _ = serve(listener) }() // It ends with the process.
	}
	return s, nil
}

// plainServer is for use beside an agent.
func plainServer(ctx context.Context, cfg selkie.Config) error {
	_, err := listen(ctx, cfg.Bind)
	if err == nil {
		<-ctx.Done()
	}
	return err
}

func offers(failure string) []selkie.Service {
	return []selkie.Service{
		{Name: "greeter", Addr: netip.MustParseAddrPort("0.0.0.0:9000"), Failure: failure},
		{Name: "web", Addr: netip.MustParseAddrPort("0.0.0.0:8000"), Failure: failure},
	}
}

// embeddingServer has a node of its own. It fails from SIGUSR1 on.
func embeddingServer(ctx context.Context, cfg selkie.Config) error {
	failures := make(chan os.Signal, 1)
	signal.Notify(failures, syscall.SIGUSR1)
	s, err := listen(ctx, cfg.Bind)
	if err != nil {
		return err
	}
	cfg.Services = offers("")
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer node.Close()
	select {
	case <-failures:
		s.isFailing.Store(true)
		err = node.SetServices(offers("no database"))
		<-ctx.Done()
	case <-ctx.Done():
	}
	return errors.Join(err, shutDown(ctx, node, s.rpc))
}

// waiter ends when the cluster has all servers.
func waiter(ctx context.Context, cfg selkie.Config) error {
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer node.Close()
	for set := range node.WatchEndpoints(ctx, "web") {
		if len(set.All()) == numServers {
			break
		}
	}
	return node.Leave(ctx)
}

// A record is a line that the caller prints: the result of a call, or the usable endpoints that its
// node now has.
type record struct {
	Began  time.Time    `json:"began"`
	Lane   string       `json:"lane,omitempty"`
	Server netip.Addr   `json:"server"`
	Error  string       `json:"error,omitempty"`
	Usable []netip.Addr `json:"usable,omitempty"`
}

func printRecord(r record) { _ = json.NewEncoder(os.Stdout).Encode(r) } // The test notices missing records.

// callInterval is the time between two calls of one lane, which do not wait for each other.
const callInterval = 10 * time.Millisecond

// caller calls in four ways from its first moment on.
func caller(ctx context.Context, cfg selkie.Config) error {
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer node.Close()
	conn, err := dial(node)
	if err != nil {
		return err
	}
	overRPC := func(user string) (string, error) {
		from, err := call(context.WithoutCancel(ctx), conn, user)
		return fmt.Sprint(from), err
	}
	client := &http.Client{Timeout: time.Second, Transport: &selkiehttp.Transport{Node: node, Key: func(r *http.Request) string { return r.URL.RawQuery }}}
	overHTTP := func(user string) (string, error) { return get(context.WithoutCancel(ctx), client, "http://web/?"+user) }
	go func() {
		for range node.Watch(ctx) {
			r := record{Began: time.Now()}
			for _, e := range nodetest.Usable(node, "web") {
				r.Usable = append(r.Usable, e.Addr())
			}
			printRecord(r)
		}
	}()
	for tick := time.Tick(callInterval); ctx.Err() == nil; <-tick {
		user := fmt.Sprint(rand.N(10_000))
		go note("gRPC", overRPC, "")
		go note("gRPC by key", overRPC, user)
		go note("HTTP", overHTTP, "")
		go note("HTTP by key", overHTTP, user)
	}
	return nil
}

func note(lane string, call func(user string) (server string, err error), user string) {
	r := record{Began: time.Now(), Lane: lane}
	server, err := call(user)
	if err != nil {
		r.Error = err.Error()
	} else {
		r.Server = netip.MustParseAddrPort(server).Addr()
	}
	printRecord(r)
}

func get(ctx context.Context, client *http.Client, url string) (server string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	if response.StatusCode != http.StatusOK {
		err = errors.New(response.Status)
	}
	return response.Request.URL.Host, err
}
