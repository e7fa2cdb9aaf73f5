package tcp

import (
	"crypto/x509"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestCertificateThatBreaksItsStandardIsAdmittedWithAWarning(t *testing.T) {
	const id = "spiffe://example.com/cache/a"
	named := func(names ...string) x509.Certificate {
		template := certtest.Member()
		template.DNSNames = nil
		for _, name := range names {
			if strings.Contains(name, ":") {
				template.URIs = append(template.URIs, must(url.Parse(name)))
			} else {
				template.DNSNames = append(template.DNSNames, name)
			}
		}
		return template
	}
	authority, signer := named(id), named(id)
	authority.IsCA, authority.BasicConstraintsValid = true, true
	signer.KeyUsage |= x509.KeyUsageCRLSign
	for name, c := range map[string]struct {
		template x509.Certificate
		want     string
	}{
		"regular":            {named(id, "a.example.org"), ""},
		"regular DNS name":   {named(id, "https://example.com", "a.nodes.example.com"), ""},
		"two URIs":           {named(id, "spiffe://example.com/web"), "several URIs"},
		"CA":                 {authority, "may sign certificates"},
		"signer of CRLs":     {signer, "may sign certificates or CRLs"},
		"query":              {named(id + "?x=1"), "not a valid SPIFFE ID"},
		"fragment":           {named(id + "#x"), "not a valid SPIFFE ID"},
		"percent-encoding":   {named(id + "%20b"), "not a valid SPIFFE ID"},
		"empty label":        {named("a..nodes.example.com"), "empty label"},
		"nothing but a dot":  {named(".nodes.example.com"), "empty label"},
		"URI of other kinds": {named("https://example.com/cache/a?x=1"), ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			t.Log(name)
			ca, network := certtest.NewCA("ca"), mem.NewNetwork()
			start := func(n int, template x509.Certificate) *end {
				template.NotBefore = time.Now() // virtual time begins in the past
				cert, key, cas := ca.Issue(template).Write(t.TempDir(), ca)
				peers := []string{"uri-prefix:spiffe://example.com/cache", "uri-prefix:https://example.com/cache", "dns-suffix:nodes.example.com"}
				return inMemory(t, network, n, Config{TLS: must(FilesForPeers(cert, key, cas, peers))})
			}
			a, b := start(1, named(id)), start(2, c.template)
			b.reaches(t, a, []byte{1})
			time.Sleep(2 * time.Second)
			if c.want == "" {
				a.wantProblem(t, "^$")
				b.wantProblem(t, "^$")
				return
			}
			a.wantProblem(t, "^"+b.LocalAddr().String()+" has a certificate that is admitted although .*"+c.want)
			b.wantProblem(t, "^this member has a certificate that is admitted although .*"+c.want)
		})
	}
}
