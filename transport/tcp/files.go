package tcp

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/pemfile"
)

// Files returns a [Config.TLS] from PEM files: our certificate with its chain, its key, and the CAs
// of all members. One file may serve as several of them.
//
// The peer is a DNS name or a URI, such as a SPIFFE ID, that the certificate of every member has
// among its alternative names. Without it, every certificate of the CAs would be a member. A
// wildcard does not stand for it, and addresses need not be in certificates.
//
// The CA file may also hold certificate revocation lists (CRLs). A [Transport] refuses the
// certificates in them, also on open connections. If the file loses a list and has no later one of
// the same CA, the revocations stay in force until the program ends. The node reports that as a
// problem, as it does the blocks that cannot be used.
//
// Changed files are read again within two seconds, the CAs independently of the certificate and its
// key. While files cannot be read or do not fit together, the old ones stay in use, and the node
// has a problem. At the start that is an error. A certificate that works also stays in use while
// its successor would be refused.
//
// The configuration has no callbacks, so a clone may get one that refuses more. The CRLs apply to a
// clone as long as it keeps ClientCAs or RootCAs.
func Files(cert, key, ca, peer string) (func() *tls.Config, error) {
	return FilesForPeers(cert, key, ca, []string{peer})
}

// FilesForPeers is like [Files], but admits a certificate that matches any of several peer names.
// It needs at least one.
//
// In both functions, the name "dns-suffix:nodes.example.com" matches all DNS names below that
// domain except wildcards, and "uri-prefix:spiffe://example.com/nodes" matches all URIs below that
// path. With these forms or with several names, only a [Transport] understands the ServerName of
// the configuration.
func FilesForPeers(cert, key, ca string, peers []string) (func() *tls.Config, error) {
	if len(peers) == 0 {
		return nil, errors.New("tcp: there is no peer name")
	}
	for _, peer := range peers {
		if err := checkPeer(peer); err != nil {
			return nil, fmt.Errorf("tcp: %w", err)
		}
	}
	f := &files{paths: [...]string{cert, key, ca}, peer: strings.Join(peers, peerSeparator), checked: time.Now()}
	if err := f.read(); err != nil {
		return nil, fmt.Errorf("tcp: %w", err)
	}
	return f.config, nil
}

// files follows the three files of a member.
type files struct {
	paths    [3]string // of the certificate, the key and the CAs
	peer     string
	problems *atomic.Pointer[[]concern.Concern]

	mu           sync.Mutex
	current      *tls.Config
	checked      time.Time
	failingSince time.Time // zero while all files are in use

	ca        *pemfile.File
	caChanged time.Time
	trusted   authorities
	pool      *x509.CertPool // of trusted, which must not refer to it because it is a part of the annex

	cert, key    *pemfile.File
	pair         tls.Certificate // the latest that could be read
	pairWarnings []string
	pairErr      error
}

const (
	// checkEvery is how often the files are looked at, at most.
	checkEvery = watchEvery / 3
	// replacing is how long files may not fit together, because they are replaced one by one.
	replacing = 2 * time.Second
)

func (f *files) config() *tls.Config {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.checked) >= checkEvery {
		f.checked = time.Now()
		_ = f.read() // the error is among the problems
	}
	return f.current
}

// read brings the configuration and its problems up to date. It returns why a file is not in use.
func (f *files) read() error {
	if f.problems == nil {
		f.problems = new(atomic.Pointer[[]concern.Concern])
	}
	pairErr, caErr := f.readPair(), f.readCAs()
	if err := cmp.Or(pairErr, caErr); err != nil && f.current == nil {
		return err
	}
	pairErr = cmp.Or(pairErr, f.use())
	f.report(pairErr, caErr)
	return cmp.Or(pairErr, caErr)
}

func (f *files) readPair() error {
	cert, key := pemfile.Read(f.paths[0], f.cert), pemfile.Read(f.paths[1], f.key)
	if cert != f.cert || key != f.key {
		pair, warnings, err := pemfile.KeyPair(cert, key)
		if f.cert, f.key, f.pairErr = cert, key, err; err == nil {
			f.pair, f.pairWarnings = pair, slices.Concat(warnings, cert.StrayBlocks(true, cert.Path == f.paths[2]))
		}
	}
	return f.pairErr
}

// readCAs takes the CAs from their file. A file with a damaged block may be half written. If it
// stays that way and still has our own CA, the rest of it is used, because it may remove another.
func (f *files) readCAs() error {
	ca := pemfile.Read(f.paths[2], f.ca)
	if ca != f.ca {
		f.ca = ca
		f.caChanged = time.Now()
	}
	switch {
	case ca == f.trusted.from && isSameChain(f.pair, f.trusted.own):
		return nil
	case ca.Err != nil && (f.current == nil || time.Since(f.caChanged) < replacing):
		return ca.Err
	}
	next, err := readAuthorities(ca, f.pair, f.trusted)
	if err != nil {
		return err
	}
	pool := poolOf(next.cas)
	lacksCAOf := func(pair tls.Certificate) bool { return causeOf(refusalOf(f.with(pair, pool))) == unknownCA }
	if ca.Err != nil && lacksCAOf(f.pair) && lacksCAOf(f.current.Certificates[0]) {
		return ca.Err
	}
	next.warnings = append(next.warnings, ca.StrayBlocks(ca.Path == f.paths[1], true)...)
	annex{next, f.problems}.attachTo(pool)
	f.trusted = next
	f.pool = pool
	return nil
}

// use makes the configuration. If the CAs refuse the pair of the files and accept the one in use,
// it keeps that, and returns why. The CAs change in any case, because that may end the access of
// others.
func (f *files) use() (err error) {
	pair, cas, old := f.pair, f.pool, f.current
	if old != nil && !isSameChain(pair, old.Certificates[0]) {
		if refusal := refusalOf(f.with(pair, cas)); refusal != nil && refusalOf(f.with(old.Certificates[0], cas)) == nil {
			pair, err = old.Certificates[0], fmt.Errorf("%s has a certificate %s", f.paths[0], describe(refusal, time.Now()).Text)
		}
	}
	if old == nil || old.ClientCAs != cas || !isSameChain(pair, old.Certificates[0]) {
		f.current = f.with(pair, cas)
	}
	return err
}

func isSameChain(a, b tls.Certificate) bool {
	return slices.EqualFunc(a.Certificate, b.Certificate, bytes.Equal)
}

// report publishes the warnings, and the failures that have lasted longer than it takes to replace
// the files.
func (f *files) report(failures ...error) {
	if cmp.Or(failures...) == nil {
		f.failingSince = time.Time{}
	} else if f.failingSince.IsZero() {
		f.failingSince = time.Now()
	}
	var concerns, ignored []concern.Concern
	for _, err := range failures {
		if err != nil && time.Since(f.failingSince) >= replacing {
			concerns = append(concerns, concern.InvalidFiles.With(olderFiles+err.Error()))
		}
	}
	for _, text := range slices.Concat(f.pairWarnings, f.trusted.warnings) {
		ignored = append(ignored, concern.IgnoredBlock.With(text))
	}
	concerns = slices.Concat(first(concerns), first(f.trusted.lostCRLs()), first(f.trusted.doubtfulCRLs()), first(ignored))
	f.problems.Store(&concerns)
}

const olderFiles = "older files stay in use, because the new ones are not valid: "

func (f *files) with(pair tls.Certificate, cas *x509.CertPool) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, RootCAs: cas, ClientCAs: cas,
		ClientAuth: tls.RequireAndVerifyClientCert, ServerName: f.peer,
	}
}

// refusalOf returns why a configuration would refuse its own certificate.
func refusalOf(cfg *tls.Config) error {
	s, err := newSettings(cfg, &cfg.Certificates[0], nil)
	if err != nil {
		return err
	}
	return s.unusable
}
