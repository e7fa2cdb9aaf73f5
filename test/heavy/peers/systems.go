//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/transport/tcp"
)

// A call sends a payload. A request gets the payload back, and a message only a confirmation.
type call func(ctx context.Context, payload []byte, isRequest bool) ([]byte, error)

// A system starts its server, which returns an address, or its client.
type system struct {
	serve func(broker string) string
	dial  func(server string) call
}

var systems = map[string]system{
	"selkie":     {serveSelkie, dialSelkie}, // It has a key and the default transport.
	"selkie-tls": {serveSelkie, dialSelkie}, // It has only TCP, with certificates.
	"grpc":       {serveGRPC, dialGRPC},
	"grpc-tuned": {serveGRPC, dialGRPC}, // It has a pool of workers, and large fixed windows.
	"nats":       {serveNATS, dialNATS},
	"http":       {serveHTTP, dialHTTP},
}

const (
	anyPort                   = "127.0.0.1:0"
	certFile, keyFile, caFile = "tls.crt", "tls.key", "ca.crt" // Package certtest writes these.
)

func file(name string) string { return filepath.Join(*dir, name) }

func tlsConfig() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(file(caFile))))
	own := must(tls.LoadX509KeyPair(file(certFile), file(keyFile)))
	return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: roots, ServerName: certtest.Peer}
}

// work is the handler of the servers that get their calls one after another.
func work(respond func()) {
	if *handler == 0 {
		respond()
		return
	}
	go func() {
		time.Sleep(*handler)
		respond()
	}()
}

func startNode(seeds ...string) *selkie.Node {
	cfg := selkie.Config{Seeds: seeds}
	if *ours == "selkie-tls" {
		certificates := must(tcp.Files(file(certFile), file(keyFile), file(caFile), certtest.Peer))
		cfg.Transport = must(tcp.Listen(netip.MustParseAddrPort(anyPort), tcp.Config{TLS: certificates}))
	} else {
		cfg.Bind = anyPort
		cfg.Keys = []selkie.Key{sha256.Sum256(must(os.ReadFile(file(keyFile))))}
	}
	return must(selkie.Start(context.Background(), cfg))
}

func serveSelkie(string) string {
	node := startNode()
	go func() {
		for m := range node.Receive(context.Background()) {
			if m.Kind == selkie.KindRequest {
				work(func() { check(m.Respond(m.Payload)) })
			}
		}
	}()
	return node.Self().Addr().String()
}

func dialSelkie(at string) call {
	node := startNode(at)
	check(node.WaitReady(context.Background()))
	var server selkie.ID
	for m := range node.Members() {
		if !m.Self {
			server = m.ID
		}
	}
	return func(ctx context.Context, payload []byte, isRequest bool) ([]byte, error) {
		if isRequest {
			return node.Request(ctx, server, payload)
		}
		return nil, node.Send(ctx, server, payload)
	}
}

const grpcWindow = 16 << 20

func serveGRPC(string) string {
	handle := func(isRequest bool) grpc.MethodHandler {
		return func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			v := new(wrapperspb.BytesValue)
			err := decode(v)
			if isRequest {
				time.Sleep(*handler)
			} else {
				v.Value = nil
			}
			return v, err
		}
	}
	options := []grpc.ServerOption{grpc.Creds(credentials.NewTLS(tlsConfig()))}
	if *ours == "grpc-tuned" {
		options = append(options,
			grpc.NumStreamWorkers(640), grpc.InitialWindowSize(grpcWindow), grpc.InitialConnWindowSize(grpcWindow))
	}
	server := grpc.NewServer(options...)
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "Echo", HandlerType: (*any)(nil), Methods: []grpc.MethodDesc{
		{MethodName: "Request", Handler: handle(true)},
		{MethodName: "Send", Handler: handle(false)},
	}}, nil)
	listener := must(net.Listen("tcp", anyPort))
	go func() { check(server.Serve(listener)) }()
	return listener.Addr().String()
}

func dialGRPC(at string) call {
	options := []grpc.DialOption{grpc.WithTransportCredentials(credentials.NewTLS(tlsConfig())), grpc.WithNoProxy()}
	if *ours == "grpc-tuned" {
		options = append(options, grpc.WithInitialWindowSize(grpcWindow), grpc.WithInitialConnWindowSize(grpcWindow))
	}
	conn := must(grpc.NewClient("passthrough:///"+at, options...))
	return func(ctx context.Context, payload []byte, isRequest bool) ([]byte, error) {
		method, answer := "/Echo/Send", new(wrapperspb.BytesValue)
		if isRequest {
			method = "/Echo/Request"
		}
		err := conn.Invoke(ctx, method, wrapperspb.Bytes(payload), answer)
		return answer.GetValue(), err
	}
}

// connectNATS waits for the broker, which may still be starting.
func connectNATS(at string) *nats.Conn {
	for range 200 {
		if c, err := nats.Connect(at, nats.Secure(tlsConfig())); err == nil {
			return c
		}
		time.Sleep(50 * time.Millisecond)
	}
	return must(nats.Connect(at, nats.Secure(tlsConfig())))
}

func serveNATS(broker string) string {
	c := connectNATS(broker)
	must(c.Subscribe("*", func(m *nats.Msg) {
		if m.Subject == "request" {
			work(func() { check(m.Respond(m.Data)) })
		} else {
			check(m.Respond(nil))
		}
	}))
	check(c.Flush())
	return broker
}

func dialNATS(at string) call {
	c := connectNATS(at)
	return func(ctx context.Context, payload []byte, isRequest bool) ([]byte, error) {
		subject := "send"
		if isRequest {
			subject = "request"
		}
		m, err := c.RequestWithContext(ctx, subject, payload)
		if err != nil {
			return nil, err
		}
		return m.Data, nil
	}
}

func serveHTTP(string) string {
	listener := must(tls.Listen("tcp", anyPort, tlsConfig()))
	handle := func(w http.ResponseWriter, r *http.Request) {
		body := make([]byte, r.ContentLength)
		must(io.ReadFull(r.Body, body))
		if r.Method == http.MethodPost {
			time.Sleep(*handler)
			w.Header().Set("Content-Length", strconv.Itoa(len(body)))
			w.Header().Set("Content-Type", "application/octet-stream")
			must(w.Write(body))
		}
	}
	go func() { check(http.Serve(listener, http.HandlerFunc(handle))) }()
	return listener.Addr().String()
}

func dialHTTP(at string) call {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 1000, TLSClientConfig: tlsConfig()}}
	return func(ctx context.Context, payload []byte, isRequest bool) ([]byte, error) {
		method, answer := http.MethodPut, []byte(nil)
		if isRequest {
			method = http.MethodPost
			answer = make([]byte, len(payload))
		}
		response, err := client.Do(must(http.NewRequestWithContext(ctx, method, "https://"+at, bytes.NewReader(payload))))
		if err != nil {
			return nil, err
		}
		_, err = io.ReadFull(response.Body, answer)
		_, restErr := io.Copy(io.Discard, response.Body) // The connection is kept only after the end.
		return answer, errors.Join(err, restErr, response.Body.Close())
	}
}
