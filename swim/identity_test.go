package swim

import (
	"fmt"
	"math"
	"testing"
)

func TestIDIsOfOneHost(t *testing.T) {
	for text, want := range map[string]string{
		"223.255.255.255:1": "223.255.255.255:1#0", "[2001:db8::]:1#2": "[2001:db8::]:1#2", "[1::ffff:e000:0]:1": "[1::ffff:e000:0]:1#0",
		"224.0.0.0:1": "", "[::]:1": "", "10.0.0.1:1#": "",
	} {
		var id ID
		err := id.UnmarshalText([]byte(text))
		if got, _ := id.MarshalText(); string(got) != want || (err != nil) != (want == "") {
			t.Errorf("%s is %s, %v", text, got, err)
		}
	}
}

func TestIDIsRenewedUntilTheLastGeneration(t *testing.T) {
	id := ID{gen: math.MaxUint64 - 1}
	last, ok := id.Renew()
	if _, more := last.Renew(); !ok || more || !last.Supersedes(id) || last.Supersedes(last) {
		t.Error(last, ok, more)
	}
}

func TestValuesBeyondTheLastHaveAText(t *testing.T) {
	for _, v := range []fmt.Stringer{State(numStates), numDrops, NotificationKind(numNotificationKinds)} {
		if v.String() == "" {
			t.Errorf("%T has none", v)
		}
	}
	if s := Down; s.UnmarshalText([]byte("alive")) != nil || s != Alive {
		t.Error(s)
	}
}
