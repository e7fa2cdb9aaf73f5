package tcp

import (
	"bytes"
	"crypto/fips140"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"time"
)

// A crl is a certificate revocation list. It never changes.
type crl struct {
	issuer     string
	nextUpdate time.Time // zero if the list names none
	serials    map[string]bool
	isSignedBy func(ca *x509.Certificate) bool
	signer     *x509.Certificate // nil unless it is in the same file
}

// parseCRL reads a list, and looks for its signer among some CAs.
//
//nolint:staticcheck // ParseRevocationList rejects version 1, which 'openssl ca' writes unless it has a crlnumber file.
func parseCRL(der []byte, cas []*x509.Certificate) (*crl, error) {
	list, err := x509.ParseDERCRL(der)
	if err != nil {
		return nil, errors.New("the CRL is malformed")
	}
	l := &crl{issuer: list.TBSCertList.Issuer.String(), nextUpdate: list.TBSCertList.NextUpdate, serials: make(map[string]bool)}
	for _, entry := range list.TBSCertList.RevokedCertificates {
		if slices.ContainsFunc(entry.Extensions, func(e pkix.Extension) bool { return e.Critical }) {
			return nil, errors.New("the CRL is an indirect one, or has another critical extension in an entry")
		}
		l.serials[entry.SerialNumber.String()] = true
	}
	l.isSignedBy = func(ca *x509.Certificate) (ok bool) {
		var subject pkix.RDNSequence
		if _, err := asn1.Unmarshal(ca.RawSubject, &subject); err == nil && subject.String() == l.issuer {
			// SHA-1 would panic under fips140=only. A list can only take access away.
			fips140.WithoutEnforcement(func() { ok = ca.CheckCRLSignature(list) == nil })
		}
		return ok
	}
	if i := slices.IndexFunc(cas, l.isSignedBy); i >= 0 {
		l.signer = cas[i]
	}
	return l, nil
}

// check returns an error if the list revokes a certificate of a verified chain. The last one counts too, because it
// may be an intermediate CA that is in the CA file beside its root.
func (l *crl) check(chain []*x509.Certificate) error {
	for i, c := range chain {
		if !l.serials[c.SerialNumber.String()] {
			continue
		}
		if i+1 < len(chain) && l.isSignedBy(chain[i+1]) ||
			l.signer != nil && bytes.Equal(c.RawIssuer, l.signer.RawSubject) && c.CheckSignatureFrom(l.signer) == nil {
			return revokedError{c}
		}
	}
	return nil
}

// A revokedError is about a certificate that a CRL lists.
type revokedError struct{ cert *x509.Certificate }

func (e revokedError) Error() string {
	return fmt.Sprintf("%.80q with the serial number %s is revoked", e.cert.Subject.String(), serialOf(e.cert))
}

// serialOf returns a serial number as 'openssl x509 -serial' prints it.
func serialOf(c *x509.Certificate) string { return fmt.Sprintf("%02.32X", c.SerialNumber.Bytes()) }
