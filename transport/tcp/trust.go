package tcp

import (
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

// examine says whether these settings would admit the holder of a certificate, which is followed by its chain. For a
// CA it says whether they would admit anything that the CA has issued.
func (s *settings) examine(der []byte) tcplink.Verdict {
	chain, err := x509.ParseCertificates(der)
	if err != nil || len(chain) == 0 {
		return tcplink.Verdict{Reason: "the certificate is malformed"}
	}
	isWhole := slices.ContainsFunc(chain, isSelfIssued)
	chain = append(chain, chainOf(s.certificate)[1:]...)                    // our own intermediate CAs are public, so its holder has them too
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
	switch {
	case err == nil:
		return tcplink.Verdict{IsAdmitted: true}
	case causeOf(err) == unknownCA && !isWhole:
		return tcplink.Verdict{Reason: "the file lacks the CAs above the certificate, with which it might be admitted"}
	case causeOf(err) == outOfDate && invalid.Cert != nil && s.now().Before(invalid.Cert.NotBefore):
		return tcplink.Verdict{Reason: "the certificate is not valid yet"}
	}
	return tcplink.Verdict{IsRefused: true, Reason: refusalReasons[causeOf(err)]}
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

// verifyCA returns an error unless the first CA of a chain, or a CA below it, is trusted and not revoked.
func (s *settings) verifyCA(chain []*x509.Certificate) error {
	trusted := annexOf(s.cfg).authorities
	for _, ca := range trusted.cas {
		if trusted.revokedCAs[string(ca.Raw)] == nil && trusted.known.isAtOrBelow(ca, chain[0]) {
			return nil
		}
	}
	chains, err := chain[0].Verify(x509.VerifyOptions{
		Roots: s.cfg.ClientCAs, Intermediates: poolOf(chain[1:]), CurrentTime: s.now(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if err != nil {
		return err
	}
	return s.checkChains(chains)
}
