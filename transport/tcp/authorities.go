package tcp

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// authorities are the usable content of a CA file. They never change.
type authorities struct {
	from     *pemFile
	pool     *x509.CertPool
	crls     []*crl
	intact   []*crl // the lists of the latest file in which all could be read
	warnings []string
}

// readAuthorities returns the CAs and CRLs of a file. If a list is unreadable, the earlier ones still apply, so that
// damage readmits nobody.
func readAuthorities(f *pemFile, earlier []*crl) (authorities, error) {
	cas, warnings, err := f.certificates()
	if err != nil {
		return authorities{}, err
	}
	a, isIntact := authorities{from: f, pool: poolOf(cas), warnings: warnings}, f.err == nil && !f.hasDER
	for i, block := range f.blocks {
		if block.Type != crlBlock {
			continue
		}
		if list, err := parseCRL(block.Bytes, cas); err != nil {
			a.warnings, isIntact = append(a.warnings, f.ignoring(i, err)), false
		} else {
			a.crls = append(a.crls, list)
		}
	}
	if a.intact = a.crls; !isIntact {
		a.intact, a.crls = earlier, slices.Concat(a.crls, earlier)
	}
	return a, nil
}

// doubtfulCRLs returns warnings about lists that are stale, or whose CA is neither in the file nor in our own chain.
func (a authorities) doubtfulCRLs(own tls.Certificate) (warnings []string) {
	for _, l := range a.crls {
		name := fmt.Sprintf("%s: the CRL of %.80q", a.from.path, l.issuer)
		switch {
		case l.signer == nil && !slices.ContainsFunc(chainOf(own), l.isSignedBy):
			warnings = append(warnings, name+" is not signed by a CA in that file, so it may have no effect")
		case !l.nextUpdate.IsZero() && time.Now().After(l.nextUpdate):
			warnings = append(warnings, name+" still applies, but was due for an update at "+stamp(l.nextUpdate))
		}
	}
	return warnings
}

// chainOf returns a certificate and the CAs that come with it, or nothing if they do not parse.
func chainOf(c tls.Certificate) []*x509.Certificate {
	chain, _ := x509.ParseCertificates(slices.Concat(c.Certificate...))
	return chain
}
