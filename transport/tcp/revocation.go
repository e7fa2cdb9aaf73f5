package tcp

import (
	"bytes"
	"crypto/fips140"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"
)

// A crl is a certificate revocation list. It never changes.
type crl struct {
	issuer      string
	issuerKeyID []byte   // empty if the list names none
	number      *big.Int // nil if the list has none
	base        *big.Int // the number of the complete list that a delta CRL adds to; nil for a complete list
	scope       []byte   // the issuing distribution point, by which a CA splits its revocations into several lists
	thisUpdate  time.Time
	nextUpdate  time.Time // zero if the list names none
	serials     map[string]bool
	isSignedBy  func(ca *x509.Certificate) bool
	signer      *x509.Certificate // nil unless this member knows it
}

// The extensions of RFC 5280, sections 5.2 and 5.3.
var (
	oidCRLNumber         = asn1.ObjectIdentifier{2, 5, 29, 20}
	oidReasonCode        = asn1.ObjectIdentifier{2, 5, 29, 21}
	oidDeltaIndicator    = asn1.ObjectIdentifier{2, 5, 29, 27}
	oidDistributionPoint = asn1.ObjectIdentifier{2, 5, 29, 28}
	oidAuthorityKeyID    = asn1.ObjectIdentifier{2, 5, 29, 35}
)

// removeFromCRL is the reason with which a delta CRL says that a certificate has expired or is no
// longer on hold.
const removeFromCRL asn1.Enumerated = 8

// parseCRL reads a list, and looks for its signer among some CAs.
//
//nolint:staticcheck // ParseRevocationList rejects version 1, which 'openssl ca' writes unless it has a crlnumber file.
func parseCRL(der []byte, cas []*x509.Certificate) (*crl, error) {
	list, err := x509.ParseDERCRL(der)
	if err != nil {
		return nil, errors.New("the CRL is malformed")
	}
	content := list.TBSCertList
	l := &crl{issuer: content.Issuer.String(), thisUpdate: content.ThisUpdate, nextUpdate: content.NextUpdate, serials: make(map[string]bool)}
	l.readExtensions(content.Extensions)
	for _, entry := range content.RevokedCertificates {
		if slices.ContainsFunc(entry.Extensions, func(e pkix.Extension) bool { return e.Critical }) {
			return nil, errors.New("the CRL is an indirect one, or has another critical extension in an entry")
		}
		if l.base == nil || extension[asn1.Enumerated](entry.Extensions, oidReasonCode) != removeFromCRL {
			l.serials[entry.SerialNumber.String()] = true
		}
	}
	l.isSignedBy = func(ca *x509.Certificate) (ok bool) {
		if nameIn(ca.RawSubject) == l.issuer {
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

func (l *crl) readExtensions(all []pkix.Extension) {
	type authorityKey struct {
		ID []byte `asn1:"optional,tag:0"`
	}
	l.issuerKeyID = extension[authorityKey](all, oidAuthorityKeyID).ID
	l.number = extension[*big.Int](all, oidCRLNumber)
	l.base = extension[*big.Int](all, oidDeltaIndicator)
	l.scope = extension[asn1.RawValue](all, oidDistributionPoint).FullBytes
}

// extension returns the value of an extension, or the zero value if it is missing or malformed.
func extension[T any](all []pkix.Extension, id asn1.ObjectIdentifier) T {
	var value, none T
	i := slices.IndexFunc(all, func(e pkix.Extension) bool { return e.Id.Equal(id) })
	if i < 0 {
		return none
	}
	_, err := asn1.Unmarshal(all[i].Value, &value)
	if err != nil {
		return none
	}
	return value
}

// nameIn returns a distinguished name in a form that does not depend on the types of its strings.
func nameIn(der []byte) string {
	var name pkix.RDNSequence
	_, _ = asn1.Unmarshal(der, &name) // package x509 has parsed it before
	return name.String()
}

// revokes reports whether the list revokes a certificate, whose issuer is nil if it is not at hand.
// If the signer of the list is unknown too, the name and key ID stand in for the signature. That is
// safe, because only the operator can supply a list.
func (l *crl) revokes(c, issuer *x509.Certificate) (ok bool) {
	switch {
	case !l.serials[c.SerialNumber.String()]:
		return false
	case issuer != nil:
		return l.isSignedBy(issuer)
	case l.signer == nil:
		return l.mayBeOf(nameIn(c.RawIssuer), c.AuthorityKeyId)
	}
	fips140.WithoutEnforcement(func() { ok = l.signer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil })
	return ok && nameIn(c.RawIssuer) == l.issuer
}

// mayBeOf reports whether the list claims to be of the CA with a name and a key ID, which may be
// empty.
func (l *crl) mayBeOf(name string, keyID []byte) bool {
	return l.issuer == name && (len(keyID) == 0 || len(l.issuerKeyID) == 0 || bytes.Equal(keyID, l.issuerKeyID))
}

// hasIssuerOf reports whether the list comes from the same CA as another one.
func (l *crl) hasIssuerOf(other *crl) bool {
	if other.signer != nil {
		return l.isSignedBy(other.signer)
	}
	return l.mayBeOf(other.issuer, other.issuerKeyID)
}

// replaces reports whether the list is a later edition of another list of the same CA. Only such a
// list may take a revocation back. A delta CRL says nothing about the time before its base, so it
// never replaces a complete list.
func (l *crl) replaces(earlier *crl) bool {
	isLater := l.thisUpdate.After(earlier.thisUpdate)
	if l.number != nil && earlier.number != nil && l.number.Cmp(earlier.number) != 0 {
		isLater = l.number.Cmp(earlier.number) > 0
	}
	isAsComplete := l.base == nil || earlier.base != nil && l.base.Cmp(earlier.base) <= 0
	return isLater && isAsComplete && bytes.Equal(l.scope, earlier.scope)
}

// isCoveredBy reports whether some lists make this one needless, because they replace it or repeat
// all its entries.
func (l *crl) isCoveredBy(lists []*crl) bool {
	lists = slices.DeleteFunc(slices.Clone(lists), func(other *crl) bool { return !other.hasIssuerOf(l) })
	if slices.ContainsFunc(lists, func(other *crl) bool { return other.replaces(l) }) {
		return true
	}
	for serial := range l.serials {
		if !slices.ContainsFunc(lists, func(other *crl) bool { return other.serials[serial] }) {
			return false
		}
	}
	return true
}

// lacksBase reports whether this is a delta CRL, and the complete list that it adds to is not among
// some lists.
func (l *crl) lacksBase(lists []*crl) bool {
	return l.base != nil && !slices.ContainsFunc(lists, func(other *crl) bool {
		return other.base == nil && other.number != nil && other.number.Cmp(l.base) >= 0 && bytes.Equal(other.scope, l.scope) && other.hasIssuerOf(l)
	})
}

// A revokedError is about a certificate that a CRL lists.
type revokedError struct {
	cert *x509.Certificate
	list *crl
}

func (e revokedError) Error() string {
	return fmt.Sprintf("%.80q with the serial number %s is revoked", e.cert.Subject.String(), serialOf(e.cert))
}

// serialOf returns a serial number as 'openssl x509 -serial' prints it.
func serialOf(c *x509.Certificate) string { return fmt.Sprintf("%02.32X", c.SerialNumber.Bytes()) }
