package tcp

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"time"
)

// Share returns a transport on the port of an HTTPS server, which others reach at an address. Call it before
// ServeTLS or ListenAndServeTLS, and once for a server. It needs [Config.TLS].
//
// Members are told from other clients by the protocol in their handshake. Only they are asked for a certificate, and
// only they get that of the Config. HTTP/2 stays as it was. A proxy that ends TLS lets no member through.
//
// The server's ReadHeaderTimeout bounds the handshakes of callers, so set it. Let the node leave before Shutdown:
// with the port closed, the others suspect it. Closing the transport does not affect the server.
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
	t.isShared = true
	if s.TLSNextProto == nil {
		if s.TLSNextProto = make(map[string]func(*http.Server, *tls.Conn, http.Handler)); s.Protocols == nil {
			s.Protocols = new(http.Protocols) // otherwise such a map turns HTTP/2 off
			s.Protocols.SetHTTP1(true)
			s.Protocols.SetHTTP2(true)
		}
	}
	s.TLSNextProto[packetsProtocol], s.TLSNextProto[streamProtocol] = t.serveShared, t.serveShared
	if s.TLSConfig = s.TLSConfig.Clone(); s.TLSConfig == nil {
		s.TLSConfig = new(tls.Config)
	}
	forOthers := s.TLSConfig.GetConfigForClient
	s.TLSConfig.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		switch {
		case isMemberHello(hello):
			return t.forSharedHandshake(hostOf(hello.Conn))
		case forOthers != nil:
			return forOthers(hello)
		}
		return nil, nil // the configuration of the server
	}
	s.RegisterOnShutdown(t.endCallers)
	return t, nil
}

// forSharedHandshake returns the configuration for a member that calls. A callback verifies it, because the server
// keeps the errors of handshakes to itself.
func (t *Transport) forSharedHandshake(from netip.AddrPort) (*tls.Config, error) {
	if t.ctx.Err() != nil {
		return nil, net.ErrClosed
	}
	s := t.certs.refresh()
	cfg := s.forHandshake(packetsProtocol, streamProtocol)
	cfg.ClientAuth, cfg.VerifyPeerCertificate = tls.RequireAnyClientCert, nil
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		if err := s.verify(&state, from); err != nil {
			t.refused.Add(1)
			return t.certs.faults.addTheirs(from, err, s.now())
		}
		return nil
	}
	return cfg, nil
}

// serveShared takes a connection from the server, which closes it when this returns.
func (t *Transport) serveShared(_ *http.Server, secure *tls.Conn, _ http.Handler) {
	c, s, state := t.open.add(secure.NetConn(), hostOf(secure)), t.certs.refresh(), secure.ConnectionState()
	_ = c.socket.SetDeadline(time.Now().Add(openingTime))
	if t.isShutDown.Load() {
		c.close()
		return
	}
	err := s.verify(&state, c.remote) // the program may have changed the configuration of the server
	if err == nil {
		s.admit(c, secure, state)
		err = t.admit(c, state.NegotiatedProtocol == packetsProtocol)
	}
	t.settle(c, err)
	<-c.closed
}

// endCallers ends the connections that the server has accepted, because its Shutdown waits for them.
func (t *Transport) endCallers() {
	t.isShutDown.Store(true)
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

// Dial lets the system choose the source, because the address of the port may be one in front of a NAT.
func (sharedPort) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return dialSystem(ctx, netip.AddrPort{}, to)
}
