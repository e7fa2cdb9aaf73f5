package tcp

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/pemfile"
	"github.com/selkie-go/selkie/internal/tcplink"
)

// authorities are the usable content of a CA file, and the revocations that the file has lost. They
// never change.
type authorities struct {
	from  *pemfile.File
	own   tls.Certificate // our chain without its key; it is a part of known
	cas   []*x509.Certificate
	known hierarchy

	crls       []*crl           // all that apply
	kept       []*crl           // those of crls that are no longer in the file
	revokedCAs map[string]error // for each of cas, by its DER: nil unless it is revoked or lies below a revoked CA

	summary  tcplink.Trust
	warnings []string          // about blocks of the file
	gaps     []concern.Concern // about revocations that may be missed
}

// maxKeptCRLs bounds authorities.kept. A list is kept only if it has an entry that all newer ones
// lack.
const maxKeptCRLs = 64

// readAuthorities returns the CAs and CRLs of a file. The revocations of the earlier authorities
// stay in force until a later list of the same CA replaces them, so that an empty, damaged or
// outdated download readmits nobody.
func readAuthorities(f *pemfile.File, own tls.Certificate, earlier authorities) (authorities, error) {
	cas, warnings, err := f.Certificates()
	if err != nil {
		return authorities{}, err
	}
	a := authorities{from: f, own: tls.Certificate{Certificate: own.Certificate}, cas: cas, known: slices.Concat(cas, chainOf(own)), warnings: warnings}
	signers := slices.Clone(a.known)
	for _, l := range earlier.crls {
		if l.signer != nil {
			signers = append(signers, l.signer) // it may have been in our previous chain
		}
	}
	for i, block := range f.Blocks {
		if block.Type != pemfile.CRLBlock {
			continue
		}
		list, err := parseCRL(block.Bytes, signers)
		if err != nil {
			a.warnings = append(a.warnings, f.Ignoring(i, err))
			continue
		}
		a.crls = append(a.crls, list)
	}
	a.keepLostCRLs(earlier)
	a.findRevokedCAs()
	a.summary = summarize(a.cas, a.crls, a.kept)
	return a, nil
}

func (a *authorities) keepLostCRLs(earlier authorities) {
	hasLostCA := slices.ContainsFunc(earlier.cas, func(ca *x509.Certificate) bool { return !slices.ContainsFunc(a.cas, ca.Equal) })
	known := slices.Concat(a.known, earlier.known)
	for _, l := range earlier.crls {
		isRetiredWithCA := hasLostCA && !slices.ContainsFunc(a.cas, func(ca *x509.Certificate) bool { return concerns(l, ca, known) })
		isImpostor := l.signer == nil && slices.ContainsFunc(known, func(ca *x509.Certificate) bool { return nameIn(ca.RawSubject) == l.issuer })
		isOfRevokedCA := l.signer != nil && known.revocationOf(l.signer, a.crls) != nil
		if !isRetiredWithCA && !isImpostor && !isOfRevokedCA && len(a.kept) < maxKeptCRLs && !l.isCoveredBy(a.crls) {
			a.crls = append(a.crls, l)
			a.kept = append(a.kept, l)
		}
	}
}

// concerns reports whether a list is known to be of a CA on the same path as a trusted one.
func concerns(l *crl, trusted *x509.Certificate, known hierarchy) bool {
	if l.signer == nil {
		return l.mayBeOf(nameIn(trusted.RawIssuer), trusted.AuthorityKeyId)
	}
	return known.isAtOrBelow(trusted, l.signer) || known.isAtOrBelow(l.signer, trusted)
}

func (a *authorities) findRevokedCAs() {
	if len(a.crls) == 0 {
		return
	}
	a.revokedCAs = make(map[string]error)
	for _, ca := range a.cas {
		err := a.known.revocationOf(ca, a.crls)
		a.revokedCAs[string(ca.Raw)] = err
		if top := a.known.missingLink(ca, a.crls); err == nil && top != nil {
			a.gaps = append(a.gaps, concern.MissingIssuer.With(fmt.Sprintf("%s: a CRL cannot revoke %.80q, which has issued the CA %.80q, because its certificate is missing",
				a.from.Path, top.Issuer.String(), top.Subject.String())))
		}
	}
}

// check returns an error if a verified chain has a revoked certificate, or ends below one.
func (a authorities) check(chain []*x509.Certificate) error {
	last := len(chain) - 1
	for i, c := range chain[:last] {
		err := checkLists(a.crls, c, chain[i+1])
		if err != nil {
			return err
		}
	}
	err, isOfFile := a.revokedCAs[string(chain[last].Raw)]
	if !isOfFile && len(a.crls) > 0 { // the program has put CAs of its own into a clone of the configuration
		return a.known.revocationOf(chain[last], a.crls)
	}
	return err
}

// lostCRLs returns a warning about each list that applies although the file no longer has it.
func (a authorities) lostCRLs() (warnings []concern.Concern) {
	for _, l := range a.kept {
		warnings = append(warnings, concern.LostCRL.With(fmt.Sprintf("%s has lost the CRL that %.80q issued at %s, and has no later one: its revocations stay in force only until this member restarts",
			a.from.Path, l.issuer, stamp(l.thisUpdate))))
	}
	return warnings
}

// doubtfulCRLs returns warnings about the lists of the file that are stale or incomplete, or whose
// CA is unknown.
func (a authorities) doubtfulCRLs() []concern.Concern {
	warnings := slices.Clone(a.gaps)
	for _, l := range a.crls[:len(a.crls)-len(a.kept)] {
		name := fmt.Sprintf("%s: the CRL of %.80q", a.from.Path, l.issuer)
		switch {
		case l.signer == nil:
			warnings = append(warnings, concern.UnsignedCRL.With(name+" is not signed by a CA in that file, so it may have no effect"))
		case l.lacksBase(a.crls):
			warnings = append(warnings, concern.DeltaCRL.With(fmt.Sprintf("%s is a delta CRL, and the complete list number %.40v that it adds to is missing", name, l.base.String())))
		case !l.nextUpdate.IsZero() && time.Now().After(l.nextUpdate):
			warnings = append(warnings, concern.StaleCRL.With(name+" still applies, but was due for an update at "+stamp(l.nextUpdate)))
		}
	}
	return warnings
}

// chainOf returns a certificate and the CAs that come with it, or nothing if they do not parse.
func chainOf(c tls.Certificate) []*x509.Certificate {
	chain, _ := x509.ParseCertificates(slices.Concat(c.Certificate...))
	return chain
}
