package tcp

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"weak"
)

// Files returns a [Config.TLS] from PEM files: our certificate with its chain, its key, and the CAs of all members.
// One file may serve as several of them.
//
// The peer is a DNS name or a URI, such as a SPIFFE ID, that the certificate of every member has among its
// alternative names. Without it, every certificate of the CAs would be a member. A wildcard does not stand for it, and
// addresses need not be in certificates.
//
// Changed files are read again within two seconds. While they cannot be read or do not fit together, the old ones
// stay in use, and the node has a problem. At the start that is an error. A certificate that works also stays in use
// while its successor would be refused.
//
// The configuration has no callbacks, so a clone may get one that refuses more.
func Files(cert, key, ca, peer string) (func() *tls.Config, error) {
	if !isName(peer) {
		return nil, fmt.Errorf("tcp: the peer %q is neither a DNS name nor a URI", peer)
	}
	f := &files{paths: [...]string{cert, key, ca}, peer: peer, checked: time.Now()}
	if err := f.read(); err != nil {
		return nil, fmt.Errorf("tcp: %w", err)
	}
	return f.config, nil
}

func isName(peer string) bool {
	if uri, err := url.Parse(peer); err == nil && (uri.Scheme == "urn" || uri.Scheme != "" && uri.Host != "") {
		return true
	}
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_.*"
	return strings.Trim(peer, "0123456789.") != "" && strings.Trim(strings.ToLower(peer), allowed) == ""
}

type files struct {
	paths   [3]string // of the certificate, the key and the CAs
	peer    string
	failure *atomic.Pointer[readFailure]

	mu           sync.Mutex
	current      *tls.Config
	checked      time.Time
	stats        [3]fs.FileInfo  // before the files were last read
	pair         tls.Certificate // in them
	keepsOldPair bool
}

// A readFailure is why files have not been read since some time.
type readFailure struct {
	err   error
	since time.Time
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
		switch err, before := f.read(), f.failure.Load(); {
		case err == nil:
			f.failure.Store(nil)
		case before == nil:
			f.failure.Store(&readFailure{err, f.checked})
		default:
			f.failure.Store(&readFailure{err, before.since})
		}
	}
	return f.current
}

// read replaces the configuration if a file has changed.
func (f *files) read() (err error) {
	var stats [3]fs.FileInfo
	isSame := true
	for i, path := range f.paths {
		if stats[i], err = os.Stat(path); err != nil {
			return err
		}
		now, was := stats[i], f.stats[i]
		if !now.Mode().IsRegular() || now.Size() > maxFile {
			return fmt.Errorf("%s is not a regular file of at most %d MiB", path, maxFile>>20)
		}
		// Windows identifies a file only at its first comparison, when the path may lead to its successor.
		_ = os.SameFile(now, now)
		isSame = isSame && was != nil && os.SameFile(was, now) && was.Size() == now.Size() && was.ModTime().Equal(now.ModTime())
	}
	if isSame && !f.keepsOldPair {
		return nil
	}
	if isSame {
		return f.use(f.current.ClientCAs)
	}
	own, err := readKeyPair(f.paths[0], f.paths[1])
	if err != nil {
		return err
	}
	authorities, err := readCertificates(f.paths[2])
	if err != nil {
		return err
	}
	cas := poolOf(authorities)
	f.stats, f.pair = stats, own
	f.register(cas)
	return f.use(cas)
}

// use makes the configuration. If the CAs refuse the pair of the files and accept the one in use, it keeps that, and
// returns why. The CAs change in any case, because that may end the access of others.
func (f *files) use(cas *x509.CertPool) error {
	next, old := f.with(f.pair, cas), f.current
	refusal := refusalOf(next)
	if f.keepsOldPair = refusal != nil && old != nil && refusalOf(f.with(old.Certificates[0], cas)) == nil; !f.keepsOldPair {
		f.current = next
		return nil
	}
	if old.ClientCAs != cas {
		f.current = f.with(old.Certificates[0], cas)
	}
	return fmt.Errorf("%s has a certificate %s", f.paths[0], describe(refusal, time.Now()))
}

func (f *files) with(pair tls.Certificate, cas *x509.CertPool) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, RootCAs: cas, ClientCAs: cas,
		ClientAuth: tls.RequireAndVerifyClientCert, ServerName: f.peer,
	}
}

// refusalOf returns why a configuration would refuse its own certificate.
func refusalOf(cfg *tls.Config) error {
	s, err := newSettings(cfg, &cfg.Certificates[0])
	if err != nil {
		return err
	}
	return s.unusable
}

// failures leads from the CAs of a configuration to the failure of its files. [Config.TLS] returns no error, and a
// program may clone the configuration to add a check. The values must not keep the keys alive.
var failures sync.Map // weak.Pointer[x509.CertPool] to *atomic.Pointer[readFailure]

func (f *files) register(cas *x509.CertPool) {
	if f.failure == nil {
		f.failure = new(atomic.Pointer[readFailure])
	}
	key := weak.Make(cas)
	failures.Store(key, f.failure)
	runtime.AddCleanup(cas, func(key weak.Pointer[x509.CertPool]) { failures.Delete(key) }, key)
}

// unreadFiles returns why a configuration of [Files] is older than its files.
func unreadFiles(cfg *tls.Config) error {
	if latest, ok := failures.Load(weak.Make(cfg.ClientCAs)); ok {
		if f := latest.(*atomic.Pointer[readFailure]).Load(); f != nil && time.Since(f.since) >= replacing {
			return f.err
		}
	}
	return nil
}
