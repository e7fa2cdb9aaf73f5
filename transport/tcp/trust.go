package tcp

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/tcplink"
)

// This file tells operators whom a member trusts, so that they can compare members.

// summarize describes some CAs and the lists that apply, of which some are kept.
func summarize(cas []*x509.Certificate, lists, kept []*crl) tcplink.Trust {
	trust := tcplink.Trust{IsKnown: true}
	for _, ca := range cas {
		trust.CAs = append(trust.CAs, tcplink.CA{Subject: fmt.Sprintf("%.128s", ca.Subject), Fingerprint: digest(ca.Raw)})
	}
	byIssuer := make(map[string][]*crl)
	for _, l := range lists {
		byIssuer[l.issuer] = append(byIssuer[l.issuer], l)
	}
	for _, issuer := range slices.Sorted(maps.Keys(byIssuer)) {
		summary := tcplink.RevocationList{Issuer: fmt.Sprintf("%.128s", issuer)}
		serials := make(map[string]bool)
		for _, l := range byIssuer[issuer] {
			maps.Copy(serials, l.serials)
			summary.IsKept = summary.IsKept || slices.Contains(kept, l)
			if l.thisUpdate.After(summary.Issued) {
				summary.Issued, summary.NextUpdate = l.thisUpdate.UTC(), l.nextUpdate.UTC()
			}
		}
		summary.Revoked = len(serials)
		summary.Digest = digest([]byte(strings.Join(slices.Sorted(maps.Keys(serials)), " ")))
		trust.Lists = append(trust.Lists, summary)
	}
	return trust
}

func digest(data []byte) string { return fmt.Sprintf("%.8x", sha256.Sum256(data)) }

// examine says whether these settings would admit the holder of a certificate, which is followed by
// its chain. For a CA it says whether they would admit anything that the CA has issued. The holder
// could also present the CAs that we or our peers present, so those count as a part of the chain.
func (s *settings) examine(der []byte, ofPeers ...*x509.Certificate) tcplink.Verdict {
	chain, err := x509.ParseCertificates(der)
	if err != nil || len(chain) == 0 {
		return tcplink.Verdict{Reason: "the certificate is malformed"}
	}
	isWhole := slices.ContainsFunc(chain, isSelfIssued)
	chain = slices.Concat(chain, chainOf(s.certificate)[1:], ofPeers)
	trusted := annexOf(s.cfg).authorities
	isCA := chain[0].IsCA || chain[0].Version < 3 && isSelfIssued(chain[0]) // a root of version 1 cannot say that it is one
	switch {
	case !isCA:
		err = s.verify(&tls.ConnectionState{Version: tls.VersionTLS13, HandshakeComplete: true, PeerCertificates: chain}, netip.AddrPort{})
	case s.cfg.ClientAuth != tls.RequireAndVerifyClientCert:
		return tcplink.Verdict{Reason: "a callback of its program decides which CAs it trusts"}
	default:
		err = s.verifyCA(chain)
	}
	invalid, _ := errors.AsType[x509.CertificateInvalidError](err)
	revocation, _ := errors.AsType[revokedError](err)
	switch orphan := trusted.orphan(chain); {
	case err == nil:
		return tcplink.Verdict{IsAdmitted: true}
	case causeOf(err) == unknownCA && !isWhole:
		return tcplink.Verdict{Reason: "the file lacks the CAs above the certificate, with which it might be admitted"}
	case causeOf(err) == outOfDate && invalid.Cert != nil && s.now().Before(invalid.Cert.NotBefore):
		return tcplink.Verdict{Reason: "the certificate is not valid yet"}
	case slices.Contains(trusted.kept, revocation.list):
		return tcplink.Verdict{Reason: "the certificate is refused only until a restart, because the CA file has lost the list that revokes it"}
	case orphan != nil && isCA:
		return tcplink.Verdict{Reason: fmt.Sprintf("the trusted CA %.80q may lie below this one, because the certificate of its issuer %.80q is missing: "+
			"remove that CA, or append the CAs above it to the member's certificate", orphan.Subject.String(), orphan.Issuer.String())}
	}
	return tcplink.Verdict{IsRefused: true, Reason: refusalReasons[causeOf(err)]}
}

// orphan returns a trusted CA that may lie below the first of a chain, because the line of known
// CAs above it ends before it reaches a root or the issuer of that first one. It returns nil if
// there is none.
func (a authorities) orphan(chain []*x509.Certificate) *x509.Certificate {
	known := slices.Concat(a.known, chain)
	isHighEnough := func(c *x509.Certificate) bool {
		return isSelfIssued(c) || !isSelfIssued(chain[0]) && bytes.Equal(c.RawIssuer, chain[0].RawIssuer)
	}
	for _, ca := range a.cas {
		if a.revokedCAs[string(ca.Raw)] == nil && !slices.ContainsFunc(known.lineOf(ca), isHighEnough) {
			return ca
		}
	}
	return nil
}

// refusalReasons are the same on all members, so that a report can count them.
var refusalReasons = [numCauses]string{
	unknownCA:  "its CA is not trusted",
	wrongName:  "it lacks the peer name",
	outOfDate:  "it has expired",
	wrongUsage: "it does not allow both serverAuth and clientAuth",
	otherCause: "it fails the verification",
	revoked:    "it is revoked",
}

// verifyCA returns an error unless the first CA of a chain is trusted and not revoked, or another
// CA is that has its key or lies below it.
func (s *settings) verifyCA(chain []*x509.Certificate) error {
	trusted := annexOf(s.cfg).authorities
	known := slices.Concat(trusted.known, chain[1:])
	options := x509.VerifyOptions{
		Roots: s.cfg.ClientCAs, Intermediates: poolOf(chain[1:]), CurrentTime: s.now(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	verify := func(ca *x509.Certificate) error {
		chains, err := ca.Verify(options)
		if err != nil {
			return err
		}
		return s.checkChains(chains)
	}
	for _, ca := range known {
		if ca.IsCA && known.isAtOrBelow(ca, chain[0]) && verify(ca) == nil {
			return nil
		}
	}
	return verify(chain[0])
}

// presentedCAs returns the CAs that the other sides of some connections have sent with their
// certificates.
func presentedCAs(conns []*packets) (cas []*x509.Certificate) {
	const most = 64 // a verification tries only so many signatures anyway
	for _, p := range conns {
		for _, ca := range p.Conn.(*tls.Conn).ConnectionState().PeerCertificates[1:] {
			if len(cas) < most && !slices.ContainsFunc(cas, ca.Equal) {
				cas = append(cas, ca)
			}
		}
	}
	return cas
}
