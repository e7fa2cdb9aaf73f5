package tcp

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/pemfile"
)

func block(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// load returns the settings from three texts.
func load(t *testing.T, cert, key, ca []byte, peer string) (*settings, error) {
	var paths []string
	for i, text := range [][]byte{cert, key, ca} {
		paths = append(paths, filepath.Join(t.TempDir(), []string{"cert", "key", "ca"}[i]))
		must(0, os.WriteFile(paths[i], text, 0o600))
	}
	source, err := Files(paths[0], paths[1], paths[2], peer)
	if err != nil {
		return nil, err
	}
	return must(newCertificates(source)).latest, nil
}

func TestFilesWorkAsPeopleHaveThem(t *testing.T) {
	long.Only(t)
	root, other := certtest.NewCA("root"), certtest.NewCA("other")
	middle, template := root.Issue(certtest.CA("middle")), certtest.Member()
	own, rsaKey := middle.Issue(template), must(rsa.GenerateKey(rand.Reader, 2048))
	rsaCert := block("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, &template, root.Certificate, rsaKey.Public(), root.Key)))
	all := slices.Concat(root.PEM(), own.KeyPEM(), own.PEM())
	for name, files := range map[string][3][]byte{
		"a chain":      {own.PEM(), own.KeyPEM(), root.PEM()},
		"several CAs":  {own.PEM(), own.KeyPEM(), slices.Concat(other.PEM(), root.PEM(), other.PEM())},
		"the CA first": {slices.Concat(root.PEM(), middle.PEM(), own.PEM()), own.KeyPEM(), root.PEM()},
		"one file":     {all, all, all},
		"PKCS #1":      {rsaCert, block("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(rsaKey)), root.PEM()},
		"PKCS #8":      {rsaCert, block("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(rsaKey))), root.PEM()},
		"SEC 1":        {own.PEM(), append(block("EC PARAMETERS", []byte{6, 0}), block("EC PRIVATE KEY", must(x509.MarshalECPrivateKey(own.Key)))...), root.PEM()},
	} {
		for form, change := range map[string]*strings.Replacer{
			"as it is":        strings.NewReplacer(),
			"CRLF":            strings.NewReplacer("\n", "\r\n"),
			"text":            strings.NewReplacer("-----BEGIN", "Bag Attributes\n  name: x\n-----BEGIN"),
			"byte order mark": strings.NewReplacer("-----BEGIN", "\ufeff-----BEGIN"),
			"indented":        strings.NewReplacer("\n", "\n    "),
			"CR":              strings.NewReplacer("\n", "\r"),
			"UTF-16":          strings.NewReplacer("", "\x00"),
			"no last newline": strings.NewReplacer("END CERTIFICATE-----\n", "END CERTIFICATE-----"),
		} {
			text := func(i int) []byte { return []byte(change.Replace(string(files[i]))) }
			if s, err := load(t, text(0), text(1), text(2), "Members.Example.com."); err != nil || s.unusable != nil {
				t.Errorf("%s, %s: %v, %+v", name, form, err, s)
			}
		}
	}
}

func TestBadFilesAreNamed(t *testing.T) {
	ca := certtest.NewCA("ca")
	own := ca.Issue(certtest.Member())
	for want, files := range map[string][3][]byte{
		"does not match":              {own.PEM(), ca.KeyPEM(), ca.PEM()},
		"cert has no certificate":     {own.Raw, own.KeyPEM(), ca.PEM()},
		"key has no private key":      {own.PEM(), own.PEM(), ca.PEM()},
		"has a passphrase":            {own.PEM(), block("ENCRYPTED PRIVATE KEY", []byte{1}), ca.PEM()},
		"ca has no certificate":       {own.PEM(), own.KeyPEM(), nil},
		"ca: block 2 is damaged":      {own.PEM(), own.KeyPEM(), append(ca.PEM(), ca.PEM()[:100]...)},
		"ca: block 1: x509":           {own.PEM(), own.KeyPEM(), block("CERTIFICATE", []byte{1})},
		"ca is not a regular file of": {own.PEM(), own.KeyPEM(), bytes.Repeat([]byte{'\n'}, pemfile.MaxSize+1)},
	} {
		if _, err := load(t, files[0], files[1], files[2], certtest.Peer); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestPeerIsANameOrAURI(t *testing.T) {
	ca, template := certtest.NewCA("ca"), certtest.Member()
	template.URIs, template.DNSNames = []*url.URL{must(url.Parse("spiffe://example.com/cache"))}, []string{"*.example.com"}
	own := ca.Issue(template)
	for peer, want := range map[string]cause{
		"spiffe://example.com/cache": noCause, "*.example.com": noCause,
		"spiffe://example.com/cache/x": wrongName, "spiffe://example.com": wrongName, "a.example.com": wrongName, "member": wrongName,
	} {
		if got := causeOf(must(load(t, own.PEM(), own.KeyPEM(), ca.PEM(), peer)).unusable); got != want {
			t.Errorf("%s: cause %d, want %d", peer, got, want)
		}
	}
	for _, peer := range []string{"", " ", "192.0.2.1", "::1", "a b", "host:7946", "a,b", "CN=member", "spiffe://"} {
		if _, err := load(t, own.PEM(), own.KeyPEM(), ca.PEM(), peer); err == nil {
			t.Errorf("%q is accepted", peer)
		}
	}
}

// Files that are written within one tick of the clock can have the same size and the same time.
func TestFileThatIsReplacedByOneOfTheSameSizeAndTimeIsReadAgain(t *testing.T) {
	ca, dir, written := certtest.NewCA("ca"), t.TempDir(), time.Now()
	path := filepath.Join(dir, "all")
	replace := func() *certtest.Cert {
		own := ca.Issue(certtest.Member())
		text := fmt.Appendf(nil, "%-4000s", slices.Concat(own.PEM(), own.KeyPEM(), ca.PEM()))
		must(0, os.WriteFile(path+".new", text, 0o600))
		must(0, os.Chtimes(path+".new", written, written))
		must(0, os.Rename(path+".new", path))
		return own
	}
	replace()
	f := &files{paths: [...]string{path, path, path}, peer: certtest.Peer}
	must(0, f.read())
	next := replace()
	must(0, f.read())
	if !bytes.Equal(f.current.Certificates[0].Certificate[0], next.Raw) {
		t.Error("the old certificate is still in use")
	}
}
