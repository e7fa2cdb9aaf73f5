package main

import (
	"crypto/tls"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/farm"
	"github.com/selkie-go/selkie/selkiegrpc"
)

// A quietStream is a stream over TLS on which nothing is sent, with the keepalive settings of the
// example.
type quietStream struct {
	server               *farm.Machine
	clientEnd, serverEnd chan error
}

func openQuietStream(t *testing.T, f *farm.Farm) quietStream {
	t.Helper()
	s := quietStream{server: f.Servers[0], clientEnd: make(chan error, 1), serverEnd: make(chan error, 1)}
	ca := certtest.NewCA("ca")
	template := certtest.Member()
	template.DNSNames = []string{"greeter"}
	config := ca.Issue(template).Config(ca)
	roots := config.RootCAs

	noteEnd := func(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, h grpc.StreamHandler) error {
		s.serverEnd <- h(service, stream)
		return nil
	}
	server := grpc.NewServer(serverKeepalive, allowKeepalive, grpc.StreamInterceptor(noteEnd),
		grpc.Creds(credentials.NewTLS(&tls.Config{Certificates: config.Certificates})))
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	go server.Serve(s.server.Listener())
	t.Cleanup(server.Stop)
	assert.Must(t, s.server.Node.Offer(selkie.Service{Name: "greeter", Addr: s.server.Web.LocalAddr()}))
	<-time.After(2 * time.Second)

	secure := grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{RootCAs: roots}))
	conn, err := grpc.NewClient("selkie:///greeter",
		grpc.WithResolvers(selkiegrpc.Builder{Node: f.Caller.Node}), secure, clientKeepalive, grpc.WithContextDialer(f.Caller.Dial))
	assert.Must(t, err)
	t.Cleanup(func() { assert.Must(t, conn.Close()) })
	stream, err := grpc_health_v1.NewHealthClient(conn).Watch(t.Context(), &grpc_health_v1.HealthCheckRequest{})
	assert.Must(t, err)
	_, err = stream.Recv()
	assert.Must(t, err)
	go func() {
		_, err := stream.Recv()
		s.clientEnd <- err
	}()
	return s
}

func TestKeepaliveEndsOnlyTheStreamsOfADeadMachine(t *testing.T) {
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		s := openQuietStream(t, f)
		// A server that does not allow the pings closes the connection after three of them.
		<-time.After(2 * time.Minute)
		assert.Equal(t, "ends of a healthy stream", len(s.clientEnd)+len(s.serverEnd), 0)
		s.server.PowerOff()
		<-time.After(15 * time.Second)
		assert.Equal(t, "ends at the client", len(s.clientEnd), 1)
		<-time.After(20 * time.Second)
		assert.Equal(t, "ends at the server", len(s.serverEnd), 1)
	})
}
