package tcp

import (
	"crypto/x509"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// spiffeID matches what section 2 of the standard SPIFFE-ID allows, except that it also matches the
// segments . and .. which never get below a prefix.
var spiffeID = regexp.MustCompile(`^spiffe://[a-z0-9._-]+(/[A-Za-z0-9._-]+)*$`)

// irregularity says how a certificate breaks the standard of the names by which it is admitted, or
// returns "" if one of those names is in order. The result continues "has a certificate". Such a
// certificate is not refused, because running clusters depend on such certificates.
func irregularity(c *x509.Certificate, serverName string) string {
	var found []string
	for _, name := range c.DNSNames {
		if hasName(&x509.Certificate{DNSNames: []string{name}}, serverName) {
			found = append(found, dnsIrregularity(name))
		}
	}
	for _, uri := range c.URIs {
		if hasName(&x509.Certificate{URIs: []*url.URL{uri}}, serverName) {
			found = append(found, spiffeIrregularity(c, uri))
		}
	}
	if len(found) == 0 || slices.Contains(found, "") {
		return ""
	}
	return "that is admitted although " + found[0]
}

func dnsIrregularity(name string) string {
	if slices.Contains(strings.Split(name, "."), "") {
		return fmt.Sprintf("its DNS name %.80q has an empty label", name)
	}
	return ""
}

// spiffeIrregularity applies the rules for a leaf certificate in sections 2 and 5.2 of the standard
// X509-SVID.
func spiffeIrregularity(c *x509.Certificate, uri *url.URL) string {
	switch {
	case uri.Scheme != "spiffe":
		return ""
	case len(c.URIs) > 1:
		return "it has several URIs, which SPIFFE forbids"
	case c.IsCA || c.KeyUsage&(x509.KeyUsageCertSign|x509.KeyUsageCRLSign) != 0:
		return "it may sign certificates or CRLs, which SPIFFE forbids"
	case !spiffeID.MatchString(uri.String()):
		return fmt.Sprintf("%.80q is not a valid SPIFFE ID", uri)
	}
	return ""
}
