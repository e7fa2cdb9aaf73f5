package main

import (
	"net/netip"
	"strings"
	"testing"
)

func TestAnAddressStandsOnlyForItsOwnAgent(t *testing.T) {
	isLocal := func(ip netip.Addr) bool { return ip.IsLoopback() || ip.IsPrivate() }
	for pair, want := range map[string]bool{
		"10.0.0.1 10.0.0.1": true, "127.0.0.1 10.0.0.1": true, "::1 127.0.0.1": true, "10.0.0.1 192.0.2.1": true,
		"10.0.0.2 10.0.0.1": false, "127.0.0.1 127.0.0.2": false, "127.0.0.2 192.0.2.1": false, "10.0.0.1 127.0.0.1": false,
	} {
		named, advertised, _ := strings.Cut(pair, " ")
		if got := standsFor(netip.MustParseAddr(named), netip.MustParseAddr(advertised), isLocal); got != want {
			t.Errorf("--admin %s selects the agent at %s: %v, want %v", named, advertised, got, want)
		}
	}
}
