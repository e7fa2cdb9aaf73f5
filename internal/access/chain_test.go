package access

import (
	"bytes"
	"crypto/x509"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/inspect"
)

func TestChainBeginsWithItsLowestCertificate(t *testing.T) {
	root := certtest.NewCA("root")
	middle := root.Issue(certtest.CA("middle"))
	leaf := middle.Issue(certtest.Member())
	for name, c := range map[string]struct {
		text  []byte
		first *certtest.Cert
		count int
	}{
		"a root":                   {root.PEM(), root, 1},
		"a root and its list":      {slices.Concat(root.PEM(), root.Revoke(middle)), root, 1},
		"any order, with the key":  {slices.Concat(root.PEM(), middle.PEM(), leaf.KeyPEM(), leaf.PEM()), leaf, 3},
		"indented, saved for DOS":  {append([]byte("\ufeff"), bytes.ReplaceAll(leaf.PEM(), []byte("\n"), []byte("\r\n  "))...), leaf, 2},
		"an intermediate and root": {slices.Concat(root.PEM(), middle.PEM()), middle, 2},
	} {
		chain, err := ParseChain(c.text)
		if err != nil || len(chain) != c.count || !chain[0].Equal(c.first.Certificate) {
			t.Errorf("%s: got %d certificates, %v", name, len(chain), err)
		}
	}
}

func TestFileThatIsNotOneChainIsAnError(t *testing.T) {
	ca := certtest.NewCA("ca")
	for want, text := range map[string][]byte{
		"no certificate":         ca.KeyPEM(),
		"damaged or cut off":     ca.PEM()[:200],
		"not one chain":          slices.Concat(ca.PEM(), certtest.NewCA("ca").PEM()),
		"give only the one":      slices.Concat(ca.Issue(certtest.Member()).PEM(), ca.Issue(certtest.Member()).PEM()),
		"more than 32768 bytes":  bytes.Repeat(ca.PEM(), 200),
		"malformed certificate":  []byte("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"),
		"the text is in UTF-32:": {0xff, 0xfe, 0, 0},
	} {
		_, err := ParseChain(text)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzChain(f *testing.F) {
	ca := certtest.NewCA("ca")
	f.Add(slices.Concat(ca.PEM(), ca.Issue(certtest.CA("middle")).Issue(certtest.Member()).PEM()))
	f.Fuzz(func(t *testing.T, text []byte) {
		chain, err := ParseChain(text)
		if err != nil {
			return
		}
		var der []byte
		for _, c := range chain {
			der = append(der, c.Raw...)
		}
		again, err := x509.ParseCertificates(der)
		if err != nil || len(again) != len(chain) || len(der) > inspect.MaxChain {
			t.Errorf("members cannot read these %d bytes as %d certificates: %v", len(der), len(chain), err)
		}
	})
}
