package nodetest

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/transport/tcp"
)

// distant is a transport on which each write to a stream takes a millisecond, as a datagram does.
type distant struct{ selkie.StreamTransport }

func (d distant) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := d.StreamTransport.Dial(ctx, to)
	return distantConn{conn}, err
}

func (d distant) Accept() (net.Conn, error) {
	conn, err := d.StreamTransport.Accept()
	return distantConn{conn}, err
}

type distantConn struct{ net.Conn }

func (c distantConn) Write(b []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return c.Conn.Write(b)
}

// OverTCP carries the datagrams of a node over the streams of its network.
func OverTCP(t *testing.T, cfg tcp.Config) func(*selkie.Config) {
	return func(c *selkie.Config) {
		transport, err := tcp.New(c.Transport.(tcp.Network), cfg)
		assert.Must(t, err)
		c.Transport = transport
	}
}

func OverTLS(t *testing.T, own *certtest.Cert, cas ...*certtest.Cert) func(*selkie.Config) {
	return OverTCP(t, WithFiles(t, t.TempDir(), own, cas...))
}

// WithFiles returns the settings of a member whose files are in a directory.
func WithFiles(t *testing.T, dir string, own *certtest.Cert, cas ...*certtest.Cert) tcp.Config {
	cert, key, ca := own.Write(dir, cas...)
	files, err := tcp.Files(cert, key, ca, certtest.Peer)
	assert.Must(t, err)
	return tcp.Config{TLS: files}
}

type Rule = func(from, to netip.AddrPort) bool

func Into(at string) Rule { return func(_, to netip.AddrPort) bool { return to.String() == at } }

func OutOf(at string) Rule { return func(from, _ netip.AddrPort) bool { return from.String() == at } }

// Around selects the paths into and out of an address.
func Around(at string) Rule {
	return func(from, to netip.AddrPort) bool { return from.String() == at || to.String() == at }
}

// Cut replaces the cuts of a simulated network by one of some protocols on the paths that a rule
// selects.
func Cut(network *simnet.Network, p simnet.Protocols, isCut Rule) {
	network.Change(func(c *simnet.Conditions) { c.Cut = simnet.Cutting(p, isCut) })
}

// WithUpload limits the machine of a node on a simulated network to some bytes a second.
func WithUpload(rate int) func(*selkie.Config) {
	return func(c *selkie.Config) { c.Transport.(*simnet.Socket).Host().Limit(simnet.Resources{Rate: rate}) }
}

// A Choosy transport keeps the argument of Prefer, and calls a function before it sends.
type Choosy struct {
	selkie.Transport
	Preferred func(netip.Addr) bool
	Sending   func()
}

func (c *Choosy) Prefer(f func(netip.Addr) bool) { c.Preferred = f }

func (c *Choosy) WriteTo([]byte, netip.AddrPort) error {
	c.Sending()
	return nil
}

// Wrap is an option that puts the transport in front of that of a node.
func (c *Choosy) Wrap(cfg *selkie.Config) { c.Transport, cfg.Transport = cfg.Transport, c }
