package catalog

import (
	"net/netip"
	"testing"
)

func TestE8OnlyTheLoopbackOfAnotherMachineIsForeign(t *testing.T) {
	for _, c := range []struct {
		offered, member, caller string
		want                    bool
	}{
		{"127.0.0.1", "10.0.0.2", "10.0.0.1", true},
		{"127.0.0.53", "10.0.0.2", "10.0.0.1", true},
		{"::1", "fd00::2", "fd00::1", true},
		{"::ffff:127.0.0.1", "10.0.0.2", "10.0.0.1", true},
		{"10.0.0.9", "10.0.0.2", "10.0.0.1", false},
		{"127.0.0.1", "10.0.0.1", "10.0.0.1", false},
		{"127.0.0.2", "127.0.0.2", "127.0.0.1", false},
		{"127.0.0.1", "127.0.0.1", "10.0.0.1", false},
		{"127.0.0.1", "10.0.0.1", "127.0.0.1", false},
	} {
		ip := netip.MustParseAddr
		if got := IsForeignLoopback(ip(c.offered), ip(c.member), ip(c.caller)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
