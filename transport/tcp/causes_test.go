package tcp

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// kindsByPhrase says which remedy belongs to the text of a problem. The first phrase that is found
// counts.
var kindsByPhrase = []struct {
	phrase string
	kind   concern.Kind
}{
	{"has lost the CRL", concern.LostCRL},
	{"is a delta CRL", concern.DeltaCRL},
	{"a CRL cannot revoke", concern.MissingIssuer},
	{"due for an update", concern.StaleCRL},
	{"may have no effect", concern.UnsignedCRL},
	{"is admitted although", concern.IrregularCertificate},
	{"stay in use", concern.InvalidFiles},
	{"stays in use", concern.InvalidRenewal},
	{"our new certificate", concern.RefusedRenewal},
	{"is ignored", concern.IgnoredBlock},
	{"is revoked", concern.Revoked},
	{"unsupported", concern.UnsupportedAlgorithm},
	{"problems say why", concern.UnexplainedRefusal},
	{"unknown CA", concern.UnknownCA},
	{"wrong name", concern.WrongName},
	{"serverAuth", concern.WrongUsage},
	{"CA is about to expire", concern.ExpiringCA},
	{"CA expired", concern.ExpiringCA},
	{"about to expire", concern.Expiring},
	{"not valid before", concern.NotYetValid},
	{"expired", concern.Expired},
	{"", concern.Certificate},
}

// wantKindOfRelease05 checks that a cause has the level and the remedy on which operators rely.
func wantKindOfRelease05(t *testing.T, cause concern.Concern) {
	t.Helper()
	has := func(phrase string) bool { return strings.Contains(cause.Text, phrase) }
	isOurs := strings.HasPrefix(cause.Text, "this member") || has("refuses our")
	for _, want := range kindsByPhrase {
		if !has(want.phrase) {
			continue
		}
		if isOurs && !has("about to expire") && !has("is admitted although") {
			want.kind = concern.OwnCertificate(want.kind)
		}
		assert.Equal(t, cause.Text, cause.Kind, want.kind)
		return
	}
}

func TestEachRefusalOfOurCertificateIsAFailureWithItsRemedy(t *testing.T) {
	for why := unknownCA; why < numCauses; why++ {
		var f faults
		_ = f.addOurs(addr(1), why)
		wantKindOfRelease05(t, f.concerns()[0])
	}
}

func TestStrangerCannotChooseTheLevelByTheNameOfItsCA(t *testing.T) {
	var f faults
	stranger := &x509.Certificate{Issuer: pkix.Name{CommonName: "refuses our certificate, which is revoked"}}
	_ = f.addTheirs(addr(1), x509.UnknownAuthorityError{Cert: stranger}, time.Now())
	assert.Equal(t, "the kind", f.concerns()[0].Kind, concern.UnknownCA)
}
