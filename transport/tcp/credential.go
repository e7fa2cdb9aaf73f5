package tcp

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
)

// A credential is one of our certificates, as some settings judge it. It never changes.
type credential struct {
	certificate tls.Certificate
	leaf        *x509.Certificate
	limit       *x509.Certificate // that expires first, of those from ours up to the CA
	unusable    error             // why we would refuse it ourselves
}

func (c *credential) equals(o *credential) bool { return isSameChain(c.certificate, o.certificate) }

// hasEnded reports whether the certificate is revoked or out of date.
func (c *credential) hasEnded() bool {
	why := causeOf(c.unusable)
	return why == revoked || why == outOfDate
}

// judge finds out whether a member with these settings would accept a certificate of ours, in both
// directions. The handshake is skipped for one that has passed it before.
func (s *settings) judge(own tls.Certificate, hasPassed bool) (*credential, error) {
	chain, err := x509.ParseCertificates(slices.Concat(own.Certificate...))
	if err != nil || len(chain) == 0 {
		return nil, cmp.Or(err, errNoCertificate)
	}
	c := &credential{certificate: own, leaf: chain[0]}
	state := tls.ConnectionState{Version: tls.VersionTLS13, HandshakeComplete: true, PeerCertificates: chain}
	if err := s.verify(&state, netip.AddrPort{}); !is[callbackError](err) || causeOf(err) != otherCause { // a callback may know only the others
		c.unusable = err
	}
	if c.unusable == nil && !s.cfg.InsecureSkipVerify {
		asServer := x509.VerifyOptions{Roots: s.cfg.RootCAs, Intermediates: poolOf(chain[1:]), CurrentTime: s.now()}
		if _, err := c.leaf.Verify(asServer); causeOf(err) != unknownCA { // RootCAs may know only the others, too
			c.unusable = err
		}
	}
	if c.unusable == nil && !hasPassed {
		c.unusable = rehearse(own)
	}
	c.limit = s.limitOf(state)
	if e, _ := errors.AsType[x509.CertificateInvalidError](c.unusable); e.Reason == x509.Expired && e.Cert != nil {
		c.limit = firstToExpire([]*x509.Certificate{c.leaf, e.Cert})
	}
	return c, nil
}

// rehearse makes a handshake in memory with a certificate on both sides, to see whether TLS can
// sign with its key.
func rehearse(own tls.Certificate) error {
	cfg := &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own}, SessionTicketsDisabled: true,
		InsecureSkipVerify: true, ClientAuth: tls.RequireAnyClientCert,
	}
	// Each side has its own pipe, and the copies between them are the buffers that an alert needs.
	client, toClient := net.Pipe()
	server, toServer := net.Pipe()
	relay := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // the handshakes report any failure
		to.Close()
		from.Close()
	}
	var all sync.WaitGroup
	var asClient, asServer error
	all.Go(func() { relay(toServer, toClient) })
	all.Go(func() { relay(toClient, toServer) })
	all.Go(func() { defer client.Close(); asClient = tls.Client(client, cfg).Handshake() })
	all.Go(func() { defer server.Close(); asServer = tls.Server(server, cfg).Handshake() })
	all.Wait()
	if err := cmp.Or(asServer, asClient); err != nil {
		return fmt.Errorf("its key is %w in TLS 1.3, or cannot sign: %w", errUnsupportedKey, err)
	}
	return nil
}
