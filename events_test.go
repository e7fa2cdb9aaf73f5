package selkie

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
)

func TestACauseSaysHowItIsKnown(t *testing.T) {
	accuser := parttest.ScatteredID(0)
	for _, test := range []struct {
		cause Cause
		want  string
	}{
		{Cause{State: Left}, "it left the cluster"},
		{Cause{State: Down, Proof: swim.ProofRefused, Accuser: accuser}, "its process is gone: its machine refuses connections"},
		{Cause{State: Suspect, Proof: swim.ProofWitnessed, Accuser: accuser}, "several members tried to reach it at the same time, and none could"},
		{Cause{State: Down}, "it did not answer"},
		{Cause{State: Down, Accuser: accuser}, "it did not answer " + accuser.Addr().String()},
		{Cause{State: Down, Accuser: accuser, Confirmed: 1}, "it did not answer " + accuser.Addr().String() + " and another member"},
		{Cause{State: Down, Accuser: accuser, Confirmed: 2}, "it did not answer " + accuser.Addr().String() + " and 2 other members"},
	} {
		if got := test.cause.String(); got != test.want {
			t.Errorf("%+v is %q, want %q", test.cause, got, test.want)
		}
	}
}
