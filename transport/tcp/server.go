package tcp

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A server is what a transport knows of the HTTP server whose port it shares. That tells nobody
// whether it has taken our settings, or that its listener has ended. So the transport calls it.
type server struct {
	at       netip.AddrPort
	protocol string              // of these calls; no other server has it
	began    chan netip.AddrPort // has the address of a new listener

	// offered has our certificate for each verified caller that the server has neither handed over
	// nor closed yet.
	offered sync.Map // by endsOf

	state      atomic.Int32
	isShutDown atomic.Bool
}

// endsOf identifies a connection, whose type may not be comparable.
func endsOf(c net.Conn) string { return fmt.Sprint(c.LocalAddr(), c.RemoteAddr()) }

// The states of a server.
const (
	unchecked = iota
	serving
	notServing
)

func newServer(at netip.AddrPort) *server {
	return &server{at: at, protocol: "selkie-self/" + rand.Text(), began: make(chan netip.AddrPort, maxListeners)}
}

// maxListeners is how many listeners of a server are remembered.
const maxListeners = 8

// follow adds to the hooks of a server. It calls closed for each connection that has ended.
func (v *server) follow(s *http.Server, closed func(*tls.Conn)) {
	baseContext, connState := s.BaseContext, s.ConnState
	s.BaseContext = func(l net.Listener) context.Context {
		if at, err := netip.ParseAddrPort(l.Addr().String()); err == nil {
			select {
			case v.began <- at:
			default:
			}
		}
		if baseContext == nil {
			return context.Background()
		}
		return baseContext(l)
	}
	s.ConnState = func(c net.Conn, state http.ConnState) {
		if secure, ok := c.(*tls.Conn); ok && state == http.StateClosed {
			v.offered.Delete(endsOf(c))
			closed(secure)
		}
		if connState != nil {
			connState(c, state)
		}
	}
}

// whyNotServing returns "" if the server serves members. It is no fault yet that it has not been
// called.
func (v *server) whyNotServing() (why string, isFault bool) {
	switch state := v.state.Load(); {
	case v.isShutDown.Load():
		return "the server whose port this member shares is shut down", true
	case state != serving:
		return "the server whose port this member shares does not serve members: start it, with the TLSConfig that Share has given it", state == notServing
	}
	return "", false
}

// watchServer calls the server whenever no member is connected to it. It tries the listeners first,
// because the address for others may be one in front of a NAT.
func (t *Transport) watchServer() {
	v, listeners := t.server, []netip.AddrPort(nil)
	for ticks := time.Tick(watchEvery); !v.isShutDown.Load(); {
		select {
		case at := <-v.began:
			listeners = slices.Insert(listeners[:min(len(listeners), maxListeners-1)], 0, at)
		case <-ticks:
		case <-t.ctx.Done():
			return
		}
		switch {
		case v.state.Load() == serving && slices.ContainsFunc(t.open.all(), func(c *conn) bool { return !c.isDialled() }):
		case slices.ContainsFunc(listeners, t.isServedAt), !slices.Contains(listeners, v.at) && t.isServedAt(v.at):
			v.state.Store(serving)
		default:
			v.state.Store(notServing)
		}
	}
}

// isServedAt reports whether our server answers at an address.
func (t *Transport) isServedAt(at netip.AddrPort) bool {
	ctx, cancel := context.WithTimeout(t.ctx, patience)
	defer cancel()
	dialler := tls.Dialer{Config: t.certs.refresh().forCheck(t.server.protocol)}
	c, err := dialler.DialContext(ctx, "tcp", at.String())
	if err != nil {
		return false
	}
	defer c.Close()
	secure, ok := c.(*tls.Conn)
	return ok && secure.ConnectionState().NegotiatedProtocol == t.server.protocol
}

// forCheck returns the configuration for both sides of a call to our own server. No data follows
// the handshake.
func (s *settings) forCheck(protocol string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocol}, Certificates: []tls.Certificate{s.certificate},
		InsecureSkipVerify: true, SessionTicketsDisabled: true,
	}
}
