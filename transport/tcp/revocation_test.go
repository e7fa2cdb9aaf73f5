package tcp

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/pemfile"
	"github.com/selkie-go/selkie/transport/mem"
)

// An edition describes a CRL.
type edition struct {
	number  int64
	base    int64  // 0 for a complete list
	scope   string // empty for a list of all certificates
	revoked []*certtest.Cert
	removed []*certtest.Cert // with the reason removeFromCRL
}

func (e edition) of(ca *certtest.Cert) []byte {
	list := &x509.RevocationList{Number: big.NewInt(e.number), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(24 * time.Hour)}
	for reason, certs := range map[asn1.Enumerated][]*certtest.Cert{0: e.revoked, removeFromCRL: e.removed} {
		for _, c := range certs {
			entry := x509.RevocationListEntry{SerialNumber: c.SerialNumber, RevocationTime: time.Now(), ReasonCode: int(reason)}
			list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, entry)
		}
	}
	if e.base != 0 {
		list.ExtraExtensions = append(list.ExtraExtensions, pkix.Extension{Id: oidDeltaIndicator, Critical: true, Value: must(asn1.Marshal(e.base))})
	}
	if e.scope != "" {
		list.ExtraExtensions = append(list.ExtraExtensions, pkix.Extension{Id: oidDistributionPoint, Critical: true, Value: must(asn1.Marshal([]string{e.scope}))})
	}
	return block(pemfile.CRLBlock, must(x509.CreateRevocationList(rand.Reader, list, ca.Certificate, ca.Key)))
}

func certs(all ...*certtest.Cert) []*certtest.Cert { return all }

// bare returns some certificates in PEM format, each without the CAs above it.
func bare(all ...*certtest.Cert) (text []byte) {
	for _, c := range all {
		text = append(text, block(pemfile.CertificateBlock, c.Raw)...)
	}
	return text
}

func raw(all ...*certtest.Cert) (chain []byte) {
	for _, c := range all {
		chain = append(chain, c.Raw...)
	}
	return chain
}

// trust replaces the CA file, and waits until the member has read and judged it.
func (e fileEnd) trust(parts ...[]byte) {
	e.overwrite("ca.crt", parts...)
	time.Sleep(5 * time.Second)
}

func TestRevocationOutlastsABadDownload(t *testing.T) {
	for name, download := range map[string]func(ca *certtest.Cert) []byte{
		"empty":                   func(*certtest.Cert) []byte { return nil },
		"error page":              func(*certtest.Cert) []byte { return []byte("<html>502 Bad Gateway</html>\n") },
		"lower number":            func(ca *certtest.Cert) []byte { return edition{number: 4}.of(ca) },
		"delta":                   func(ca *certtest.Cert) []byte { return edition{number: 6, base: 5}.of(ca) },
		"other part of the list":  func(ca *certtest.Cert) []byte { return edition{number: 6, scope: "other"}.of(ca) },
		"other CA with that name": func(*certtest.Cert) []byte { return edition{number: 6}.of(certtest.NewCA("ca")) },
	} {
		inBubble(t, name, func(t *testing.T) {
			ca, network := certtest.NewCA("ca"), mem.NewNetwork()
			stolen := ca.Issue(certtest.Member())
			a, thief := withFiles(t, network, 1, ca.Issue(certtest.Member()), ca), inMemory(t, network, 2, lenient(stolen))
			a.trust(ca.PEM(), edition{number: 5, revoked: certs(stolen)}.of(ca))
			for range 2 {
				a.trust(ca.PEM(), download(ca))
				a.wantProblem(t, `has lost the CRL that "CN=ca" issued at .*until this member restarts`)
				wantApart(t, a.end, thief, "revoked")
				a.trust(ca.PEM())
			}
			if lists := a.Trust().Lists; len(lists) != 1 || lists[0].Revoked != 1 || !lists[0].IsKept {
				t.Errorf("the lists in force are %+v", lists)
			}
			a.trust(ca.PEM(), edition{number: 7, revoked: certs(stolen)}.of(ca))
			if text := concern.Join(a.Status().Certificate); strings.Contains(text, "has lost") || a.Trust().Lists[0].IsKept {
				t.Errorf("a later list has not ended the problem %q", text)
			}
			a.trust(ca.PEM(), edition{number: 8}.of(ca))
			thief.reaches(t, a.end, []byte{1})
		})
	}
}

func TestListsWithoutDistinctNumbersAreOrderedByTheirDates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := certtest.NewCA("ca")
		stolen, older := ca.Issue(certtest.Member()), ca.Revoke()
		a := withFiles(t, mem.NewNetwork(), 1, ca.Issue(certtest.Member()), ca)
		time.Sleep(time.Hour)
		a.trust(ca.PEM(), ca.Revoke(stolen))
		a.trust(ca.PEM(), older)
		a.wantProblem(t, "has lost the CRL")
		a.trust(ca.PEM(), ca.Revoke())
		a.wantProblem(t, "^$")
	})
}

func TestListLeavesWithItsCAOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next := certtest.NewCA("old"), certtest.NewCA("next")
		oldMiddle := old.Issue(certtest.CA("middle"))
		a := withFiles(t, mem.NewNetwork(), 1, oldMiddle.Issue(certtest.Member()), old)
		a.trust(bare(old, next), oldMiddle.Revoke(oldMiddle.Issue(certtest.Member())), next.Revoke(next.Issue(certtest.Member())))
		own := next.Issue(certtest.Member())
		a.overwrite("tls.crt", own.PEM())
		a.overwrite("tls.key", own.KeyPEM())
		time.Sleep(5 * time.Second)
		a.wantProblem(t, "^$")
		a.trust(bare(next))
		a.wantProblem(t, `^[^;]*has lost the CRL that "CN=next"[^;]*$`)
	})
}

func TestRevokedCAIsRefusedInEveryLayout(t *testing.T) {
	long.Only(t)
	root, other := certtest.NewCA("root"), certtest.NewCA("other")
	policy := root.Issue(certtest.CA("policy"))
	issuer := policy.Issue(certtest.CA("issuer"))
	stolen, own, all := issuer.Issue(certtest.Member()), other.Issue(certtest.Member()), certs(root, policy, issuer)
	subset := func(bits int) (some []*certtest.Cert) {
		for i, c := range all {
			if bits>>i&1 == 1 {
				some = append(some, c)
			}
		}
		return some
	}
	for _, revoked := range certs(nil, policy, issuer) {
		list := root.Revoke()
		if revoked != nil {
			list = revoked.Issuer.Revoke(revoked)
		}
		for layout := 8; layout < 64; layout++ {
			inFile, inOwnChain := subset(layout>>3), subset(layout&7)
			s := must(load(t, bare(append(certs(own), inOwnChain...)...), own.KeyPEM(), slices.Concat(bare(other), bare(inFile...), list), certtest.Peer))
			// Only one layout hides the revoked CA: the file trusts its child, and the member has
			// never seen its certificate.
			isHidden := revoked == policy && slices.Contains(inFile, issuer) && !slices.Contains(slices.Concat(inFile, inOwnChain), policy)
			hasWarning := strings.Contains(concern.Join(annexOf(s.cfg).concerns()), `a CRL cannot revoke "CN=policy"`)
			verdict := s.examine(raw(stolen, issuer, policy, root))
			if verdict.IsAdmitted != (revoked == nil || isHidden) || hasWarning != isHidden {
				t.Errorf("CAs %03b in the file and %03b in the member's chain, policy revoked %v: %+v, and the problems are %q",
					layout>>3, layout&7, revoked == policy, verdict, annexOf(s.cfg).concerns())
			}
		}
	}
}

func TestCAWithTheNameAndSerialNumberOfARevokedOneIsAdmitted(t *testing.T) {
	old, next, template := certtest.NewCA("root"), certtest.NewCA("root"), certtest.CA("middle")
	template.SerialNumber = big.NewInt(1000)
	own := next.Issue(template).Issue(certtest.Member())
	for _, cas := range [][]byte{bare(own.Issuer), bare(own.Issuer, old), bare(own.Issuer, old, next)} {
		s := must(load(t, own.PEM(), own.KeyPEM(), slices.Concat(cas, old.Revoke(old.Issue(template))), certtest.Peer))
		if s.unusable != nil {
			t.Error(s.unusable)
		}
	}
}

func TestDeltaCRLAddsToItsBase(t *testing.T) {
	ca := certtest.NewCA("ca")
	own, early, late := ca.Issue(certtest.Member()), ca.Issue(certtest.Member()), ca.Issue(certtest.Member())
	delta := edition{number: 6, base: 5, revoked: certs(late), removed: certs(own)}.of(ca)
	for number, wantWarning := range map[int64]bool{4: true, 5: false} {
		s := must(load(t, own.PEM(), own.KeyPEM(), slices.Concat(ca.PEM(), delta, edition{number: number, revoked: certs(early)}.of(ca)), certtest.Peer))
		if s.unusable != nil || !s.examine(raw(early)).IsRefused || !s.examine(raw(late)).IsRefused {
			t.Errorf("base %d: our certificate: %v; the others: %+v, %+v", number, s.unusable, s.examine(raw(early)), s.examine(raw(late)))
		}
		problems := concern.Join(annexOf(s.cfg).concerns())
		if strings.Contains(problems, "the complete list number 5 that it adds to is missing") != wantWarning {
			t.Errorf("base %d: the problems are %q", number, problems)
		}
	}
}
