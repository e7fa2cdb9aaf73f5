package faults

import (
	"crypto/tls"
	"flag"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	connected "github.com/selkie-go/selkie/transport/tcp"
)

var onlyTransport = flag.String("transport", "", "udp, tcp or tls for all seeds; by default one in six has tcp, and one tls")

// A transport is the same for all members of a cluster.
type transport struct {
	name string
	ca   *certtest.Cert
	tls  atomic.Pointer[tls.Config]
}

func transportOf(seed uint64) *transport {
	t := &transport{name: *onlyTransport}
	if t.name == "" {
		t.name = [...]string{"udp", "udp", "udp", "udp", "tcp", "tls"}[seed%6]
	}
	if t.name == "tls" {
		t.ca = certtest.NewCA("ca")
		t.renew()
	}
	return t
}

func (t *transport) hasUDP() bool { return t.name == "udp" }

// renew issues a certificate that outlasts any run.
func (t *transport) renew() {
	template := certtest.Member()
	template.NotAfter = time.Now().Add(2000 * day)
	t.tls.Store(t.ca.Issue(template).Config(t.ca))
}

// A socket is bound to one address of a machine, or to all.
type socket = selkie.StreamTransport

func (t *transport) over(s socket) (selkie.Transport, error) {
	switch t.name {
	case "tcp":
		return connected.New(s, connected.Config{})
	case "tls":
		return connected.New(s, connected.Config{TLS: t.tls.Load})
	}
	return s, nil
}

// renewCertificates replaces all connections, which is no fault.
func (c *cluster) renewCertificates() {
	c.note("", "new certificates")
	c.transport.renew()
	c.someWrites()
	c.someBroadcasts()
	c.wait(2 * c.period)
}
