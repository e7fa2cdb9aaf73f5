package nodes

import (
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
)

func TestACauseSaysHowItIsKnown(t *testing.T) {
	t.Parallel()
	accuser := parttest.ScatteredID(0)
	for _, test := range []struct {
		cause selkie.Cause
		want  string
	}{
		{selkie.Cause{State: selkie.Left}, "it left the cluster"},
		{selkie.Cause{State: selkie.Down, Proof: swim.ProofRefused, Accuser: accuser}, "its process is gone: its machine refuses connections"},
		{selkie.Cause{State: selkie.Suspect, Proof: swim.ProofWitnessed, Accuser: accuser}, "several members tried to reach it at the same time, and none could"},
		{selkie.Cause{State: selkie.Down}, "it did not answer"},
		{selkie.Cause{State: selkie.Down, Accuser: accuser}, "it did not answer " + accuser.Addr().String()},
		{selkie.Cause{State: selkie.Down, Accuser: accuser, Confirmed: 1}, "it did not answer " + accuser.Addr().String() + " and another member"},
		{selkie.Cause{State: selkie.Down, Accuser: accuser, Confirmed: 2}, "it did not answer " + accuser.Addr().String() + " and 2 other members"},
	} {
		if got := test.cause.String(); got != test.want {
			t.Errorf("%+v is %q, want %q", test.cause, got, test.want)
		}
	}
}
