// Package admintls has the certificates of the admin API's HTTPS endpoint: the agent's own, and the
// CAs that commands trust. Both follow their files, and outlast a file that is unusable.
package admintls

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/pemfile"
)

// Files names a certificate with its chain, and its key.
type Files struct {
	Cert, Key string
	Readable  bool // The key may be readable by every user.
}

// A Pair is a certificate with its key. It never changes.
type Pair struct {
	certificate tls.Certificate
	chain       []*x509.Certificate // The server's own certificate is first.
	// Warnings are about blocks that were ignored, and about flaws that clients will refuse.
	Warnings []string
}

// Load reads a pair, whether or not it is valid at this time.
func (f Files) Load() (*Pair, error) {
	r := f.read(reading{})
	return r.pair, r.err
}

// A reading is what the files held at one time. It has either a pair or an error.
type reading struct {
	cert, key *pemfile.File
	pair      *Pair
	err       error
}

// read returns the earlier pair if the files are unchanged.
func (f Files) read(earlier reading) reading {
	r := reading{cert: pemfile.Read(f.Cert, earlier.cert), key: pemfile.Read(f.Key, earlier.key)}
	r.err = cmp.Or(r.cert.Err, r.key.Err)
	if r.err == nil {
		_, r.err = safefile.ReadSecret(f.Key, f.Readable)
	}
	switch {
	case r.err != nil:
	case r.cert == earlier.cert && r.key == earlier.key && earlier.pair != nil:
		r.pair = earlier.pair
	default:
		r.pair, r.err = newPair(r.cert, r.key)
	}
	return r
}

func newPair(cert, key *pemfile.File) (*Pair, error) {
	certificate, warnings, err := pemfile.KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	chain, err := x509.ParseCertificates(slices.Concat(certificate.Certificate...))
	if err != nil {
		return nil, err
	}
	warnings = append(warnings, cert.StrayBlocks(true, false)...)
	if err := checkPurpose(chain[0]); err != nil {
		warnings = append(warnings, fmt.Sprintf("%s: %v", cert.Path, err))
	}
	return &Pair{certificate: certificate, chain: chain, Warnings: warnings}, nil
}

// checkPurpose returns an error if a certificate cannot identify a server.
func checkPurpose(leaf *x509.Certificate) error {
	if len(leaf.DNSNames)+len(leaf.IPAddresses) == 0 {
		return errors.New("the certificate has no subject alternative name, so clients refuse it: issue it for the host in their URL")
	}
	usages := leaf.ExtKeyUsage
	if len(usages) > 0 && !slices.Contains(usages, x509.ExtKeyUsageServerAuth) && !slices.Contains(usages, x509.ExtKeyUsageAny) {
		return errors.New("the certificate is not for servers, so clients refuse it: issue it with the extended key usage serverAuth")
	}
	return nil
}

func (p *Pair) firstToExpire() *x509.Certificate {
	return slices.MinFunc(p.chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
}

// Expiry returns when the first certificate of the chain expires.
func (p *Pair) Expiry() time.Time { return p.firstToExpire().NotAfter }

// IsOverdue reports whether the pair should have been renewed by now.
func (p *Pair) IsOverdue() bool { return pemfile.IsExpiring(p.firstToExpire(), time.Now()) }

// Trouble returns a sentence if the pair is not valid now or is overdue for renewal, or else "".
func (p *Pair) Trouble() string {
	subject := "the certificate of the HTTPS endpoint"
	if begins := p.chain[0].NotBefore; time.Now().Before(begins) {
		return subject + " is not valid before " + stamp(begins)
	}
	if p.firstToExpire() != p.chain[0] {
		subject = "a CA in the chain of " + subject
	}
	switch {
	case time.Now().After(p.Expiry()):
		return subject + " expired at " + stamp(p.Expiry())
	case p.IsOverdue():
		return subject + " expires at " + stamp(p.Expiry())
	}
	return ""
}

// checkLeaf returns an error if clients would refuse the server's own certificate now. They may have
// later certificates of its CAs.
func (p *Pair) checkLeaf() error {
	leaf, now := p.chain[0], time.Now()
	if now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return fmt.Errorf("their certificate is valid only from %s to %s", stamp(leaf.NotBefore), stamp(leaf.NotAfter))
	}
	return checkPurpose(leaf)
}

func (p *Pair) equals(other *Pair) bool {
	return slices.EqualFunc(p.chain, other.chain, (*x509.Certificate).Equal)
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
