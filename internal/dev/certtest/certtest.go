// Package certtest issues certificates for tests.
package certtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"runtime"
	"time"
)

// Peer is the name that [Member] gives to certificates.
const Peer = "members.example.com"

// A Cert is a certificate with its key. Its methods panic if they fail.
type Cert struct {
	*x509.Certificate
	Key    *ecdsa.PrivateKey
	Issuer *Cert // nil for a root
}

const year = 365 * 24 * time.Hour

// NewCA returns a root that is valid for ten years.
func NewCA(name string) *Cert { return (*Cert)(nil).Issue(CA(name)) }

// CA returns the template of a CA.
func CA(name string) x509.Certificate {
	return x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(10 * year),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
}

// Member returns the template of a member that is valid for a year.
func Member() x509.Certificate {
	return x509.Certificate{
		Subject: pkix.Name{CommonName: "member"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(year),
		DNSNames: []string{Peer}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
}

// Issue signs a template for a new key. A nil Cert lets it sign itself.
func (c *Cert) Issue(template x509.Certificate) *Cert { return c.IssueOn(elliptic.P256(), template) }

// IssueOn is like Issue, with a key on the given curve.
func (c *Cert) IssueOn(curve elliptic.Curve, template x509.Certificate) *Cert {
	issued := &Cert{Certificate: &template, Key: must(ecdsa.GenerateKey(curve, rand.Reader)), Issuer: c}
	if c == nil {
		c = issued
	}
	issued.Certificate = must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, &template, c.Certificate, issued.Key.Public(), c.Key))))
	return issued
}

// PEM returns the certificate, and those above it but the root.
func (c *Cert) PEM() []byte {
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
	if c.Issuer != nil && c.Issuer.Issuer != nil {
		text = append(text, c.Issuer.PEM()...)
	}
	return text
}

// Revoke returns a CRL of this CA in PEM format. Its next update is due in a day.
func (c *Cert) Revoke(revoked ...*Cert) []byte {
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(24 * time.Hour)}
	for _, r := range revoked {
		entry := x509.RevocationListEntry{SerialNumber: r.SerialNumber, RevocationTime: time.Now()}
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, entry)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: must(x509.CreateRevocationList(rand.Reader, list, c.Certificate, c.Key))})
}

// KeyPEM returns the key.
func (c *Cert) KeyPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(c.Key))})
}

// Config returns a configuration with the standard verification, for members with the name [Peer].
func (c *Cert) Config(cas ...*Cert) *tls.Config {
	pool := x509.NewCertPool()
	for _, ca := range cas {
		pool.AddCert(ca.Certificate)
	}
	return &tls.Config{
		Certificates: []tls.Certificate{must(tls.X509KeyPair(c.PEM(), c.KeyPEM()))},
		RootCAs:      pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert, ServerName: Peer, MinVersion: tls.VersionTLS13,
	}
}

// Write replaces the files of a member in a directory, and returns their paths.
func (c *Cert) Write(dir string, cas ...*Cert) (cert, key, ca string) {
	var bundle []byte
	for _, ca := range cas {
		bundle = append(bundle, ca.PEM()...)
	}
	write := func(name string, text []byte) string {
		path := filepath.Join(dir, name)
		must(0, os.WriteFile(path+".new", text, 0o600))
		return must(path, rename(path+".new", path))
	}
	return write("tls.crt", c.PEM()), write("tls.key", c.KeyPEM()), write("ca.crt", bundle)
}

// rename replaces a file. Windows refuses that while a node reads the file, so it tries again
// there.
func rename(from, to string) error {
	for try := 1; ; try++ {
		if err := os.Rename(from, to); err == nil || runtime.GOOS != "windows" || try == 1000 {
			return err
		}
		time.Sleep(time.Millisecond)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
