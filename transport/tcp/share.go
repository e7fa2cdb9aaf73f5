package tcp

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/tcplink"
)

// Share returns a transport on the port of an HTTPS server, which others reach at an address. It
// needs [Config.TLS]. Call it once, after the fields of the server are set and before it serves. A
// TLS listener of your own has to be made from the server's TLSConfig after that. ServeTLS no
// longer fails for want of a certificate for other clients.
//
// Members are told from other clients by the protocol in their handshake. Only they are asked for a
// certificate, and only they get that of the Config. HTTP/2 stays as it was. A proxy that ends TLS
// lets no member through.
//
// The node is ready only while the server serves members. While none is connected, the transport
// calls the server every 1.5 s to find that out.
//
// The server's ReadHeaderTimeout bounds the handshakes of callers, so set it. Let the node leave
// before Shutdown: with the port closed, the others suspect it. Closing the transport does not
// affect the server.
func Share(s *http.Server, at netip.AddrPort, cfg Config) (*Transport, error) {
	switch {
	case cfg.TLS == nil:
		return nil, errors.New("tcp: sharing a port needs Config.TLS")
	case !at.IsValid() || at.Port() == 0:
		return nil, errors.New("tcp: sharing a port needs its address")
	case s.TLSNextProto[packetsProtocol] != nil:
		return nil, errors.New("tcp: the server is shared already")
	}
	t, err := newTransport(sharedPort(unmap(at)), cfg)
	if err != nil {
		return nil, err
	}
	t.server = newServer(unmap(at))
	keepHTTP2(s)
	s.TLSNextProto[packetsProtocol], s.TLSNextProto[streamProtocol] = t.serveShared, t.serveShared
	s.TLSNextProto[t.server.protocol] = func(*http.Server, *tls.Conn, http.Handler) {}
	forOthers := s.TLSConfig.GetConfigForClient
	s.TLSConfig.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		switch {
		case isMemberHello(hello):
			return t.forSharedHandshake(hello)
		case slices.Contains(hello.SupportedProtos, t.server.protocol):
			return t.certs.refresh().forCheck(t.server.protocol), nil
		case forOthers != nil:
			return forOthers(hello)
		}
		return nil, nil // the configuration of the server
	}
	t.server.follow(s, t.noteClosed)
	s.RegisterOnShutdown(t.endCallers)
	t.workers.start(t.watchServer)
	return t, nil
}

// keepHTTP2 gives a server a TLSNextProto and a TLSConfig of its own. Each of them would turn
// HTTP/2 off.
func keepHTTP2(s *http.Server) {
	if s.TLSNextProto == nil {
		if s.TLSNextProto = make(map[string]func(*http.Server, *tls.Conn, http.Handler)); s.Protocols == nil {
			s.Protocols = new(http.Protocols)
			s.Protocols.SetHTTP1(true)
			s.Protocols.SetHTTP2(isHTTP2Default())
		}
	}
	if s.TLSConfig = s.TLSConfig.Clone(); s.TLSConfig == nil {
		if s.TLSConfig = new(tls.Config); s.Protocols != nil && s.Protocols.HTTP2() {
			s.TLSConfig.NextProtos = []string{"h2", "http/1.1"}
		}
	}
}

// isHTTP2Default reports whether servers have HTTP/2. GODEBUG and a build tag can turn it off.
func isHTTP2Default() bool {
	var s http.Server
	_ = s.Close()
	_ = s.Serve(new(net.TCPListener)) // it sets its protocols up, and then finds that it is closed
	return s.TLSNextProto["h2"] != nil
}

// noteClosed reports a caller that has knocked. Handshake only repeats its error.
func (t *Transport) noteClosed(c *tls.Conn) {
	if e, ok := errors.AsType[tls.RecordHeaderError](c.Handshake()); ok && t.ctx.Err() == nil {
		if theirs := tcplink.OfCaller(e.RecordHeader[:]); theirs == tcplink.UDP || theirs == tcplink.TCP {
			t.refused.Add(1)
			t.node.Load().Stranger(hostOf(c), theirs)
		}
	}
}

// forSharedHandshake returns the configuration for a member that calls. A callback verifies it,
// because the server keeps the errors of handshakes to itself.
func (t *Transport) forSharedHandshake(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if t.ctx.Err() != nil {
		return nil, net.ErrClosed
	}
	s, from := t.certs.refresh(), hostOf(hello.Conn)
	own := t.certs.offers.choose(s, from.Addr(), slices.Contains(hello.SupportedProtos, streamProtocol))
	cfg := s.forHandshake(own, packetsProtocol, streamProtocol)
	cfg.ClientAuth = tls.RequireAnyClientCert
	cfg.VerifyPeerCertificate = nil
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		if err := s.verify(&state, from); err != nil {
			t.refused.Add(1)
			return t.certs.faults.addTheirs(from, err, s.now())
		}
		t.server.offered.Store(endsOf(hello.Conn), own)
		return nil
	}
	return cfg, nil
}

// serveShared takes a connection from the server, which closes it when this returns.
func (t *Transport) serveShared(_ *http.Server, secure *tls.Conn, _ http.Handler) {
	c, s, state := t.open.add(secure.NetConn(), hostOf(secure)), t.certs.refresh(), secure.ConnectionState()
	_ = c.socket.SetDeadline(time.Now().Add(openingTime))
	if t.server.isShutDown.Load() {
		c.close()
		return
	}
	err := s.verify(&state, c.remote) // the program may have changed the configuration of the server
	if err == nil {
		own := s.credential
		if offered, ok := t.server.offered.LoadAndDelete(endsOf(secure)); ok {
			own = offered.(*credential)
		}
		s.admit(c, secure, own, state)
		err = t.admit(c, state.NegotiatedProtocol == packetsProtocol)
	}
	if t.settle(c, err); err == nil {
		t.server.state.Store(serving)
	}
	<-c.closed
}

// endCallers ends the connections that the server has accepted, because its Shutdown waits for
// them.
func (t *Transport) endCallers() {
	t.server.isShutDown.Store(true)
	awaitDone(t.ctx, t.peers.retireAll(func(p *packets) bool { return !p.isDialled() }))
	for _, c := range t.open.all() {
		if !c.isDialled() {
			c.close()
		}
	}
}

// A sharedPort is the network of the system, with the listener of an HTTP server.
type sharedPort netip.AddrPort

func (p sharedPort) LocalAddr() netip.AddrPort { return netip.AddrPort(p) }
func (sharedPort) Accept() (net.Conn, error)   { return nil, net.ErrClosed }
func (sharedPort) Close() error                { return nil }

// Dial lets the system choose the source, because the address of the port may be one in front of a
// NAT.
func (sharedPort) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return dialSystem(ctx, netip.AddrPort{}, to)
}
