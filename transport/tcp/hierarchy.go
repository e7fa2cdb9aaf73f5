package tcp

import (
	"bytes"
	"crypto/x509"
	"slices"
)

// A hierarchy has the CAs that a member knows from its own files, trusted or not. A verified chain
// ends at the first trusted CA, so only the hierarchy shows what lies above that. The certificates
// that a peer sends have no place in it, because a revoked peer would leave out what counts against
// it.
type hierarchy []*x509.Certificate

// issuersOf returns the CAs that have signed a certificate. A root is its own issuer.
func (h hierarchy) issuersOf(c *x509.Certificate) (issuers []*x509.Certificate) {
	for _, ca := range h {
		if bytes.Equal(c.RawIssuer, ca.RawSubject) && c.CheckSignatureFrom(ca) == nil {
			issuers = append(issuers, ca)
		}
	}
	return issuers
}

// lineOf returns a certificate and all known CAs above it.
func (h hierarchy) lineOf(c *x509.Certificate) []*x509.Certificate {
	line := []*x509.Certificate{c}
	for i := 0; i < len(line); i++ {
		for _, issuer := range h.issuersOf(line[i]) {
			if !slices.ContainsFunc(line, issuer.Equal) {
				line = append(line, issuer)
			}
		}
	}
	return line
}

// isAtOrBelow reports whether a certificate has the key of a CA, or descends from that CA.
func (h hierarchy) isAtOrBelow(c, ca *x509.Certificate) bool {
	return slices.ContainsFunc(append(hierarchy{ca}, h...).lineOf(c), func(above *x509.Certificate) bool {
		return bytes.Equal(above.RawSubject, ca.RawSubject) && bytes.Equal(above.RawSubjectPublicKeyInfo, ca.RawSubjectPublicKeyInfo)
	})
}

// revocationOf returns an error if some lists revoke a CA, or a CA on each of the paths above it.
func (h hierarchy) revocationOf(ca *x509.Certificate, lists []*crl) (err error) {
	others := slices.DeleteFunc(slices.Clone(h), ca.Equal) // so that CAs that have signed each other end the search
	issuers := h.issuersOf(ca)
	if len(issuers) == 0 {
		return checkLists(lists, ca, nil)
	}
	for _, issuer := range issuers {
		err = checkLists(lists, ca, issuer)
		if err == nil && !issuer.Equal(ca) {
			err = others.revocationOf(issuer, lists)
		}
		if err == nil {
			break
		}
	}
	return err
}

// checkLists returns an error if one of some lists revokes a certificate, whose issuer may be nil.
func checkLists(lists []*crl, c, issuer *x509.Certificate) error {
	if i := slices.IndexFunc(lists, func(l *crl) bool { return l.revokes(c, issuer) }); i >= 0 {
		return revokedError{c, lists[i]}
	}
	return nil
}

// missingLink returns the highest known CA at or above a trusted one, if a list might revoke its
// unknown issuer. Otherwise it returns nil.
func (h hierarchy) missingLink(trusted *x509.Certificate, lists []*crl) *x509.Certificate {
	line := h.lineOf(trusted)
	if slices.ContainsFunc(line, isSelfIssued) {
		return nil
	}
	for _, l := range lists {
		isOfLine := slices.ContainsFunc(line, func(c *x509.Certificate) bool { return l.mayBeOf(nameIn(c.RawIssuer), c.AuthorityKeyId) })
		isFromBelow := l.signer != nil && h.isAtOrBelow(l.signer, line[len(line)-1])
		if len(l.serials) > 0 && !isOfLine && !isFromBelow {
			return line[len(line)-1]
		}
	}
	return nil
}

func isSelfIssued(c *x509.Certificate) bool { return bytes.Equal(c.RawIssuer, c.RawSubject) }
