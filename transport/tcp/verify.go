package tcp

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// settings are one result of [Config.TLS], with our certificate. They never change.
type settings struct {
	cfg         *tls.Config
	certificate tls.Certificate
	chain       []*x509.Certificate // of the certificate, not empty
	expiry      time.Time           // the earliest up to the CA
	review      time.Time           // when the verdict on our certificate may change
	unusable    error               // why we would refuse it ourselves
}

// ownCertificate checks a configuration, and returns our certificate in it.
func ownCertificate(cfg *tls.Config) (own *tls.Certificate, err error) {
	if cfg == nil {
		return nil, errors.New("it returned nil")
	}
	hasCallback := cfg.VerifyConnection != nil || cfg.VerifyPeerCertificate != nil
	switch {
	case cfg.ClientAuth != tls.RequireAndVerifyClientCert && (cfg.ClientAuth != tls.RequireAnyClientCert || !hasCallback):
		return nil, errors.New("it does not verify callers: set ClientAuth to RequireAndVerifyClientCert")
	case cfg.ClientCAs == nil && !hasCallback:
		return nil, errors.New("it admits callers of every public CA: set ClientCAs")
	case cfg.RootCAs == nil && !hasCallback:
		return nil, errors.New("it trusts members of every public CA: set RootCAs")
	case cfg.InsecureSkipVerify && !hasCallback:
		return nil, errors.New("it does not verify the members that we dial: InsecureSkipVerify needs VerifyConnection")
	case cfg.GetConfigForClient != nil:
		return nil, errors.New("GetConfigForClient is not allowed")
	case cfg.GetClientCertificate != nil:
		own, err = cfg.GetClientCertificate(&tls.CertificateRequestInfo{Version: tls.VersionTLS13})
	case len(cfg.Certificates) > 0:
		own = &cfg.Certificates[0]
	case cfg.GetCertificate != nil:
		own, err = cfg.GetCertificate(&tls.ClientHelloInfo{ServerName: cfg.ServerName})
	}
	if err == nil && (own == nil || len(own.Certificate) == 0) {
		err = errors.New("it has no certificate")
	}
	return own, err
}

func newSettings(cfg *tls.Config, own *tls.Certificate) (*settings, error) {
	s := &settings{cfg: cfg, certificate: *own}
	for _, der := range own.Certificate {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		s.chain = append(s.chain, c)
	}
	state := tls.ConnectionState{Version: tls.VersionTLS13, HandshakeComplete: true, PeerCertificates: s.chain}
	if err := s.verify(state, netip.AddrPort{}); causeOf(err) != otherCause { // a callback may know only the others
		s.unusable = err
	}
	s.expiry = s.chain[0].NotAfter
	if chains, err := s.chains(s.chain, cfg.ClientCAs, x509.ExtKeyUsageAny, ""); err == nil {
		s.expiry = expiryOf(slices.MaxFunc(chains, func(a, b []*x509.Certificate) int { return expiryOf(a).Compare(expiryOf(b)) }))
	}
	if e, _ := errors.AsType[x509.CertificateInvalidError](s.unusable); e.Reason == x509.Expired && e.Cert != nil {
		s.expiry = expiryOf([]*x509.Certificate{s.chain[0], e.Cert})
	}
	if s.review = s.expiry; s.unusable != nil || s.now().After(s.expiry) {
		s.review = s.now().Add(watchEvery / 2) // it may become valid
	}
	return s, nil
}

func expiryOf(chain []*x509.Certificate) time.Time {
	return slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
}

// now returns the time of the wall clock, so that comparisons follow its steps.
func (s *settings) now() time.Time {
	if s.cfg.Time != nil {
		return s.cfg.Time().Round(0)
	}
	return time.Now().Round(0)
}

// forHandshake returns the configuration for one side of a handshake.
func (s *settings) forHandshake(protocols ...string) *tls.Config {
	cfg := s.cfg.Clone()
	cfg.MinVersion, cfg.MaxVersion, cfg.NextProtos = tls.VersionTLS13, 0, protocols
	cfg.SessionTicketsDisabled, cfg.ClientSessionCache = true, nil
	cfg.Certificates, cfg.GetCertificate = []tls.Certificate{s.certificate}, nil
	// Package tls would send none if the other side names other CAs, and that side could not say what is wrong.
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &s.certificate, nil }
	return cfg
}

// verify does what package tls does with the configuration in a handshake, but at any time. The address has a port if
// we have dialled it.
func (s *settings) verify(state tls.ConnectionState, remote netip.AddrPort) (err error) {
	cfg, chain := s.cfg, state.PeerCertificates
	if len(chain) == 0 {
		return errors.New("tcp: no certificate")
	}
	if now := s.now(); now.After(chain[0].NotAfter) || now.Before(chain[0].NotBefore) { // also if a callback ignores that
		return x509.CertificateInvalidError{Cert: chain[0], Reason: x509.Expired}
	}
	state.VerifiedChains = nil
	switch isDialled := remote.Port() != 0; {
	case isDialled && !cfg.InsecureSkipVerify:
		name := cfg.ServerName
		if name == "" {
			name = remote.Addr().WithZone("").String()
		}
		state.VerifiedChains, err = s.chains(chain, cfg.RootCAs, x509.ExtKeyUsageServerAuth, name)
	case !isDialled && cfg.ClientAuth == tls.RequireAndVerifyClientCert:
		state.VerifiedChains, err = s.chains(chain, cfg.ClientCAs, x509.ExtKeyUsageClientAuth, "")
	}
	if err == nil && cfg.VerifyPeerCertificate != nil {
		var raw [][]byte
		for _, c := range chain {
			raw = append(raw, c.Raw)
		}
		err = cfg.VerifyPeerCertificate(raw, state.VerifiedChains)
	}
	if err == nil && cfg.VerifyConnection != nil {
		err = cfg.VerifyConnection(state)
	}
	return err
}

func (s *settings) chains(chain []*x509.Certificate, cas *x509.CertPool, usage x509.ExtKeyUsage, name string) ([][]*x509.Certificate, error) {
	return chain[0].Verify(x509.VerifyOptions{
		Roots: cas, Intermediates: poolOf(chain[1:]), KeyUsages: []x509.ExtKeyUsage{usage}, DNSName: name, CurrentTime: s.now(),
	})
}

func poolOf(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certificates {
		pool.AddCert(c)
	}
	return pool
}

// A pass says by what a connection was admitted. It never changes.
type pass struct {
	by          *settings
	own, theirs *x509.Certificate
	review      time.Time // when the next of their certificates expires
}

func (s *settings) newPass(own *x509.Certificate, theirs []*x509.Certificate) *pass {
	p := &pass{by: s, own: own, theirs: theirs[0], review: theirs[0].NotAfter}
	for _, c := range theirs {
		if c.NotAfter.After(s.now()) && c.NotAfter.Before(p.review) {
			p.review = c.NotAfter
		}
	}
	return p
}

// stillAdmits reports whether a connection may stay open. It verifies it again if anything has changed.
func (s *settings) stillAdmits(c *conn) bool {
	p, now := c.pass.Load(), s.now()
	switch {
	case p == nil: // in its handshake
		return true
	case now.After(p.own.NotAfter):
		return false
	case p.by == s && !now.After(p.review):
		return true
	}
	state := c.Conn.(*tls.Conn).ConnectionState()
	if s.verify(state, c.remote) != nil {
		return false
	}
	c.pass.Store(s.newPass(p.own, state.PeerCertificates))
	return true
}

// A nameError is about a certificate that lacks the name of all members.
type nameError struct{ want string }

func (e nameError) Error() string { return fmt.Sprintf("the certificate lacks the name %q", e.want) }
