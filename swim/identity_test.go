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

func TestAddressesAtTheBorders(t *testing.T) {
	for text, valid := range map[string]bool{"224.0.0.0:1": false, "[2001::]:1": true, "[2001::ffff:0:0]:1": true} {
		equal(t, text, new(ID).UnmarshalText([]byte(text)) == nil, valid)
	}
	equal(t, "a port beyond 16 bits", Addr{hi: 1, port: 1 << 16}.valid(), false)
}

func TestRenewedIdentityIsLater(t *testing.T) {
	id := numbered(1, 5)
	equal(t, "next", must(id.Renew()), numbered(1, 6))
	equal(t, "supersedes itself", id.Supersedes(id), false)
}
