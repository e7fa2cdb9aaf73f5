package servicetag

import "testing"

func TestOnlyAnUnknownFailureMayBeOfACheck(t *testing.T) {
	for _, failure := range []string{"", NotChecked, NotRenewed, OnlyLoopback, OtherAddress, NotListening, GivingWay, ReadyStandby} {
		if MayBeOfCheck(failure) {
			t.Errorf("%q counts as the failure of a check", failure)
		}
	}
	if !MayBeOfCheck("exit status 3") {
		t.Error("an exit status does not count as the failure of a check")
	}
}
