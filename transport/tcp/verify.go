package tcp

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/fips140"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// settings are one result of [Config.TLS], with our certificate. They never change.
type settings struct {
	*credential // the one in use
	cfg         *tls.Config
	given       *credential   // by cfg; it is in use unless only an earlier one works
	previous    []*credential // earlier ones that still work, the newest first
	judged      time.Time     // when they were checked
	review      time.Time     // when the verdict on one of them may change
}

// ownCertificate checks a configuration, and returns our certificate in it.
func ownCertificate(cfg *tls.Config) (own *tls.Certificate, err error) {
	if cfg == nil {
		return nil, errors.New("it returned nil")
	}
	hasCallback := cfg.VerifyConnection != nil || cfg.VerifyPeerCertificate != nil
	switch {
	case cfg.ClientAuth != tls.RequireAndVerifyClientCert && (cfg.ClientAuth != tls.RequireAnyClientCert || !hasCallback):
		return nil, errors.New("it does not verify callers: set ClientAuth to RequireAndVerifyClientCert, or to RequireAnyClientCert with a callback")
	case cfg.ClientAuth == tls.RequireAndVerifyClientCert && cfg.ClientCAs == nil:
		return nil, errors.New("it admits callers of every public CA: set ClientCAs, or RequireAnyClientCert with a callback")
	case cfg.InsecureSkipVerify && !hasCallback:
		return nil, errors.New("it does not verify the members that we dial: InsecureSkipVerify needs a callback")
	case !cfg.InsecureSkipVerify && cfg.RootCAs == nil:
		return nil, errors.New("it trusts members of every public CA: set RootCAs, or InsecureSkipVerify with a callback")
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

// limitOf returns the certificate with which a verified connection expires. If a callback has
// verified it, that is one of those that were presented.
func (s *settings) limitOf(state tls.ConnectionState) *x509.Certificate {
	var limits []*x509.Certificate
	for _, chain := range state.VerifiedChains {
		limits = append(limits, firstToExpire(chain))
	}
	if len(limits) > 0 {
		return slices.MaxFunc(limits, byExpiry)
	}
	presented := state.PeerCertificates
	return firstToExpire(append(slices.DeleteFunc(slices.Clone(presented), func(c *x509.Certificate) bool { return s.now().After(c.NotAfter) }), presented[0]))
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

func firstToExpire(chain []*x509.Certificate) *x509.Certificate {
	return slices.MinFunc(chain, byExpiry)
}

// now returns the time of the wall clock, so that comparisons follow its steps.
func (s *settings) now() time.Time {
	if s.cfg.Time != nil {
		return s.cfg.Time().Round(0)
	}
	return time.Now().Round(0)
}

// forHandshake returns the configuration for one side of a handshake.
func (s *settings) forHandshake(own *credential, protocols ...string) *tls.Config {
	cfg := s.cfg.Clone()
	cfg.MinVersion = tls.VersionTLS13
	cfg.MaxVersion = 0
	cfg.NextProtos = protocols
	cfg.SessionTicketsDisabled = true
	cfg.ClientSessionCache = nil
	if strings.ContainsAny(cfg.ServerName, ":*"+peerSeparator) {
		cfg.ServerName = "" // a handshake can only name a host
	}
	cfg.Certificates = []tls.Certificate{own.certificate}
	cfg.GetCertificate = nil
	// Package tls would send none if the other side names other CAs, and that side could not say
	// what is wrong.
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own.certificate, nil }
	return cfg
}

var errNoCertificate = errors.New("no certificate")

// verify verifies the other side of a connection at any time, and sets its chains. The address has
// a port if we have dialled it.
func (s *settings) verify(state *tls.ConnectionState, remote netip.AddrPort) (err error) {
	cfg, chain := s.cfg, state.PeerCertificates
	if len(chain) == 0 {
		return errNoCertificate
	}
	options := x509.VerifyOptions{Intermediates: poolOf(chain[1:]), CurrentTime: s.now()}
	switch isDialled := remote.Port() != 0; {
	case isDialled && !cfg.InsecureSkipVerify:
		if options.Roots = cfg.RootCAs; cfg.ServerName == "" {
			options.DNSName = remote.Addr().WithZone("").String()
		}
	case !isDialled && cfg.ClientAuth == tls.RequireAndVerifyClientCert:
		options.Roots = cfg.ClientCAs
		options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	}
	if state.VerifiedChains = nil; options.Roots != nil {
		if state.VerifiedChains, err = chain[0].Verify(options); err != nil {
			return err
		}
	}
	return s.verifyRest(*state)
}

// checkChains returns an error if there are chains, and none of them is acceptable.
func (s *settings) checkChains(chains [][]*x509.Certificate) (err error) {
	for _, chain := range chains {
		err = cmp.Or(checkFIPS(chain), annexOf(s.cfg).authorities.check(chain))
		if err == nil {
			break
		}
	}
	return err
}

// checkFIPS applies the rule that package tls has in FIPS 140 mode for the chains that it builds
// itself.
func checkFIPS(chain []*x509.Certificate) error {
	if fips140.Enabled() && slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return !isFIPSKey(c.PublicKey) }) {
		return fmt.Errorf("its chain has a key that is %w in FIPS 140 mode", errUnsupportedKey)
	}
	return nil
}

func isFIPSKey(key any) bool {
	switch key := key.(type) {
	case *rsa.PublicKey:
		return key.N.BitLen() >= 2048
	case *ecdsa.PublicKey:
		return key.Params().BitSize >= 256
	case ed25519.PublicKey:
		return true
	}
	return false
}

// verifyRest verifies what remains once the chains are built.
func (s *settings) verifyRest(state tls.ConnectionState) error {
	cfg, leaf := s.cfg, state.PeerCertificates[0]
	allows := func(usage x509.ExtKeyUsage) bool {
		return len(leaf.ExtKeyUsage) == 0 || slices.Contains(leaf.ExtKeyUsage, usage) || slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageAny)
	}
	switch now := s.now(); {
	case now.After(leaf.NotAfter) || now.Before(leaf.NotBefore): // also if a callback ignores that
		return x509.CertificateInvalidError{Cert: leaf, Reason: x509.Expired}
	case cfg.InsecureSkipVerify:
	case !allows(x509.ExtKeyUsageServerAuth) || !allows(x509.ExtKeyUsageClientAuth): // it would work in one direction
		return x509.CertificateInvalidError{Cert: leaf, Reason: x509.IncompatibleUsage}
	case cfg.ServerName != "" && !hasName(leaf, cfg.ServerName):
		return nameError{strings.ReplaceAll(cfg.ServerName, peerSeparator, " or ")}
	}
	if err := s.checkChains(state.VerifiedChains); err != nil {
		return err
	}
	if err := runCallbacks(cfg, state); err != nil {
		return callbackError{err}
	}
	return nil
}

// A callbackError is the refusal of a certificate by a callback of the program.
type callbackError struct{ error }

func (e callbackError) Unwrap() error { return e.error }

func runCallbacks(cfg *tls.Config, state tls.ConnectionState) error {
	if cfg.VerifyPeerCertificate != nil {
		var raw [][]byte
		for _, c := range state.PeerCertificates {
			raw = append(raw, c.Raw)
		}
		if err := cfg.VerifyPeerCertificate(raw, state.VerifiedChains); err != nil {
			return err
		}
	}
	if cfg.VerifyConnection != nil {
		return cfg.VerifyConnection(state)
	}
	return nil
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
	by     *settings
	own    *credential
	theirs *x509.Certificate
	limit  *x509.Certificate // of the other side, see [settings.limitOf]
}

// hasSameCertificates reports whether neither side has renewed between two connections. Plain TCP
// has no passes.
func (p *pass) hasSameCertificates(o *pass) bool {
	return p == nil || p.own.equals(o.own) && p.theirs.Equal(o.theirs)
}

// stillAdmits reports whether a connection may stay open. It verifies it again if anything has
// changed.
func (s *settings) stillAdmits(c *conn) bool {
	p, now := c.pass.Load(), s.now()
	switch {
	case p == nil: // in its handshake
		return true
	case now.After(p.own.leaf.NotAfter), s.hasEnded() && !p.own.equals(s.credential):
		return false
	case p.by == s && !now.After(p.limit.NotAfter):
		return true
	}
	state := c.Conn.(*tls.Conn).ConnectionState()
	if s.verify(&state, c.remote) != nil {
		return false
	}
	c.pass.Store(&pass{s, p.own, p.theirs, s.limitOf(state)})
	return true
}

// A nameError is about a certificate that lacks the name of all members.
type nameError struct{ want string }

func (e nameError) Error() string { return fmt.Sprintf("the certificate lacks the name %q", e.want) }
