package selkiehttp_test

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// silentPort returns a port whose queue is full. It drops further attempts to connect, as a machine
// without power does.
func silentPort(t *testing.T) netip.AddrPort {
	t.Helper()
	loopback := [4]byte{127, 0, 0, 1}
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	assert.Must(t, err)
	t.Cleanup(func() { syscall.Close(fd) })
	assert.Must(t, syscall.Bind(fd, &syscall.SockaddrInet4{Addr: loopback}))
	assert.Must(t, syscall.Listen(fd, 0))
	bound, err := syscall.Getsockname(fd)
	assert.Must(t, err)
	at := netip.AddrPortFrom(netip.AddrFrom4(loopback), uint16(bound.(*syscall.SockaddrInet4).Port))
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", at.String())
	assert.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	return at
}

func TestPrivateCAKeepsTheConnectTimeout(t *testing.T) {
	long.Only(t)
	server := serveSecurely(t, echo)
	transport := transportTo(t, server.addr, silentPort(t))
	transport.Base = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: server.roots}}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	results := make(chan error, 20)
	for range cap(results) {
		go func() {
			_, err := call(ctx, transport, http.MethodHead, "https://web/", nil)
			results <- err
		}()
	}
	for range cap(results) {
		assert.Must(t, <-results)
	}
}
