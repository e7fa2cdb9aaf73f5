package tcp

import (
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/tcplink"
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
	s := must(load(t, own.PEM(), own.KeyPEM(), append(bare(root, leftBehind), root.Revoke(stolen, revokedCA)...), certtest.Peer))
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
