package tcp

import (
	"crypto/rand"
	"crypto/x509"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestListsWithTheSameRevocationsHaveTheSameDigest(t *testing.T) {
	ca := certtest.NewCA("ca")
	own, a, b := ca.Issue(certtest.Member()), ca.Issue(certtest.Member()), ca.Issue(certtest.Member())
	summary := func(lists ...[]byte) tcplink.RevocationList {
		s := must(load(t, own.PEM(), own.KeyPEM(), append(ca.PEM(), slices.Concat(lists...)...), certtest.Peer))
		return annexOf(s.cfg).authorities.summary.Lists[0]
	}
	whole, split, other := summary(ca.Revoke(a, b)), summary(ca.Revoke(b), ca.Revoke(a, b)), summary(ca.Revoke(a, own))
	if whole.Issuer != "CN=ca" || split.Revoked != 2 || whole.Digest != split.Digest || whole.Digest == other.Digest {
		t.Errorf("whole: %+v; split: %+v; other: %+v", whole, split, other)
	}
}

func TestCertificateCountsAsRefusedOnlyIfItWillStaySo(t *testing.T) {
	root, removed, halfRemoved := certtest.NewCA("root"), certtest.NewCA("removed"), certtest.NewCA("half removed")
	middle, revokedCA, leftBehind := root.Issue(certtest.CA("middle")), root.Issue(certtest.CA("revoked")), halfRemoved.Issue(certtest.CA("left behind"))
	expired, future := certtest.Member(), certtest.Member()
	expired.NotAfter, future.NotBefore = time.Now().Add(-time.Minute), time.Now().Add(time.Hour)
	own, stolen := root.Issue(certtest.Member()), root.Issue(certtest.Member())
	s := must(load(t, bare(own, halfRemoved), own.KeyPEM(), append(bare(root, leftBehind), root.Revoke(stolen, revokedCA)...), certtest.Peer))
	admitted, refused := tcplink.Verdict{IsAdmitted: true}, func(why cause) tcplink.Verdict {
		return tcplink.Verdict{IsRefused: true, Reason: refusalReasons[why]}
	}
	for name, c := range map[string]struct {
		chain []byte
		want  tcplink.Verdict
	}{
		"a member":                     {raw(own), admitted},
		"a revoked member":             {raw(stolen), refused(revoked)},
		"an expired member":            {raw(root.Issue(expired)), refused(outOfDate)},
		"a member of a removed CA":     {raw(removed.Issue(certtest.Member()), removed), refused(unknownCA)},
		"a trusted root":               {raw(root), admitted},
		"a CA below it":                {raw(middle), admitted},
		"a revoked CA":                 {raw(revokedCA), refused(revoked)},
		"a removed root":               {raw(removed), refused(unknownCA)},
		"a root whose child is left":   {raw(halfRemoved), admitted},
		"a member of the future":       {raw(root.Issue(future)), tcplink.Verdict{Reason: "the certificate is not valid yet"}},
		"a member without its chain":   {raw(middle.Issue(certtest.Member())), tcplink.Verdict{Reason: "the file lacks the CAs above the certificate, with which it might be admitted"}},
		"something that is not in DER": {[]byte{1}, tcplink.Verdict{Reason: "the certificate is malformed"}},
	} {
		if got := s.examine(c.chain); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestCAThatIsTrustedByAnotherPathIsNotCalledRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next, network := certtest.NewCA("old"), certtest.NewCA("next"), mem.NewNetwork()
		policy := old.Issue(certtest.CA("policy"))
		a := withFiles(t, network, 1, next.Issue(certtest.Member()), next)
		a.trust(bare(next, policy.Issue(certtest.CA("issuer"))))
		for _, chain := range [][]byte{raw(old), raw(policy, old)} {
			if verdict := a.Examine(chain); verdict.IsRefused {
				t.Errorf("a CA below it is still trusted, but the verdict is %+v", verdict)
			}
		}

		a.trust(bare(next))
		if verdict := a.Examine(raw(old)); !verdict.IsRefused {
			t.Errorf("before any member shows a cross-certificate, the verdict is %+v", verdict)
		}
		template := certtest.CA("old")
		cross := &certtest.Cert{Key: old.Key, Issuer: next}
		cross.Certificate = must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, &template, next.Certificate, old.Key.Public(), next.Key))))
		inMemory(t, network, 2, lenient(cross.Issue(certtest.Member()))).reaches(t, a.end, []byte{1})
		for _, chain := range [][]byte{raw(old), raw(old.Issue(certtest.Member()), old)} {
			if verdict := a.Examine(chain); !verdict.IsAdmitted {
				t.Errorf("with a cross-certificate, the verdict is %+v", verdict)
			}
		}
	})
}

func TestLostListCastsDoubtOnlyOnWhatItRevokes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, other := certtest.NewCA("root"), certtest.NewCA("other")
		middle, stolen := root.Issue(certtest.CA("middle")), other.Issue(certtest.Member())
		a := withFiles(t, mem.NewNetwork(), 1, root.Issue(certtest.Member()), root)
		a.trust(bare(root, middle, other), root.Revoke(middle), middle.Revoke(middle.Issue(certtest.Member())), other.Revoke(stolen))
		a.trust(bare(root, other), root.Revoke(middle))
		a.wantProblem(t, `^[^;]*has lost the CRL that "CN=other"[^;]*$`) // that of a revoked CA is not needed
		if ofCA, ofStolen := a.Examine(raw(middle)), a.Examine(raw(stolen)); !ofCA.IsRefused || ofStolen.IsRefused || ofStolen.IsAdmitted {
			t.Errorf("the verdicts are %+v and %+v", ofCA, ofStolen)
		}
	})
}
