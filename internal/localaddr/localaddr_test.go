package localaddr

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func ips(texts ...string) (all []netip.Addr) {
	for _, text := range texts {
		all = append(all, netip.MustParseAddr(text))
	}
	return all
}

func example() Machine {
	all := []Interface{
		{Name: "lo", IsUp: true, Addrs: ips("127.0.0.1", "::1")},
		{Name: "eth0", IsUp: true, Addrs: ips("fe80::7", "fd00::7", "10.0.0.7")},
		{Name: "eth1", IsUp: true, Addrs: ips("10.1.0.1", "10.1.0.2")},
		{Name: "Ethernet 2", IsUp: true, Addrs: ips("fd01::1")},
		{Name: "new0", IsUp: true, Addrs: ips("fe80::9")},
		{Name: "bare0", IsUp: true},
		{Name: "off0", IsUp: false, Addrs: ips("192.168.0.1")},
		{Name: "vpn", IsUp: true, Addrs: ips("172.16.0.1")},
		{Name: "nat", IsUp: true, Addrs: ips("172.17.0.1")},
	}
	hosts := map[string][]netip.Addr{
		"web": ips("fd00::7", "::ffff:10.0.0.7"), "vpn": ips("10.0.0.7"), "nat": ips("203.0.113.7"),
		"eth0": ips("198.51.100.1"), // of a name server that answers to any name
	}
	return Machine{
		Interfaces: func(Detail) ([]Interface, error) { return all, nil },
		IsListed:   func(_ context.Context, host string) bool { return host == "nat" },
		Lookup: func(_ context.Context, host string) ([]netip.Addr, error) {
			if hosts[host] == nil {
				return nil, &net.DNSError{Err: "broken", IsNotFound: host != "flaky"}
			}
			return hosts[host], nil
		},
	}
}

func TestBindTakesAddressesNamesInterfacesAndSubnets(t *testing.T) {
	for typed, want := range map[string]string{
		":8000": "127.0.0.1:8000", "0.0.0.0": "0.0.0.0:7946", "[fd00::7]": "[fd00::7]:7946", "web:0": "10.0.0.7:0",
		"eth0": "10.0.0.7:7946", " eth0:1 ": "10.0.0.7:1", "lo": "127.0.0.1:7946", "Ethernet 2:1": "[fd01::1]:1",
		"10.0.0.0/16": "10.0.0.7:7946", "10.0.0.0/16:1": "10.0.0.7:1", "10.1.0.2/8": "10.1.0.2:7946", "127.0.0.0/8": "127.0.0.1:7946",
		"fd00::/64": "[fd00::7]:7946", "fd00::/64:1": "[fd00::7]:1", "[fd00::/64]:1": "[fd00::7]:1", "[fd00::/64]": "[fd00::7]:7946",
		"fe80::8/127": "[fe80::9%new0]:7946", "fe80::9%new0": "[fe80::9%new0]:7946",
		"vpn": "10.0.0.7:7946", "nat": "203.0.113.7:7946", // hosts go before interfaces
	} {
		if got, err := example().Bind(t.Context(), typed); got.String() != want || err != nil {
			t.Errorf("%q: %v, %v, want %s", typed, got, err, want)
		}
	}
}

func TestNoMatchOrSeveralAreExplained(t *testing.T) {
	for _, c := range []struct {
		typed, want string
		isAbsent    bool
	}{
		{"eth1", `"eth1" matches several addresses: 10.1.0.1 (eth1), 10.1.0.2 (eth1): name one`, false},
		{"10.0.0.0/8", "several addresses: 10.0.0.7 (eth0), 10.1.0.1 (eth1), 10.1.0.2 (eth1)", false},
		{"::/0", "several addresses: fd00::7 (eth0), fd01::1 (Ethernet 2):", false},
		{"192.168.0.0/16", "no address in the subnet: it has 127.0.0.1 (lo), ", true},
		{"10.0.0.0/33", "is not a subnet such as", false},
		{"10.0.0.0/8:x", "the port is not a number", false},
		{"off0", "the interface is down", true},
		{"bare0", "has no address", true},
		{"new0", "only a link-local address: write fe80::9%new0", true},
		{"eth9", `"eth9": no such host or interface: this machine has 127.0.0.1 (lo)`, false},
		{"flaky", "cannot be looked up", true},
		{"not here", "is not host:port", false},
	} {
		_, err := example().Bind(t.Context(), c.typed)
		if _, isAbsent := errors.AsType[Absent](err); !strings.Contains(fmt.Sprint(err), c.want) || isAbsent != c.isAbsent {
			t.Errorf("%q: %v, absent %v", c.typed, err, isAbsent)
		}
	}
}

func TestAdvertiseFollowsTheSocket(t *testing.T) {
	for _, c := range []struct{ typed, bound, want string }{
		{"eth0", "0.0.0.0:5", "[10.0.0.7:5]"},
		{"eth0:6", "[::]:5", "[[fd00::7]:6]"},
		{"web", "[::]:5", "[[fd00::7]:5]"},
		{"eth1", "10.1.0.2:5", "[10.1.0.2:5]"},
		{"Ethernet 2", "0.0.0.0:5", "matches only IPv6"},
		{":6", "10.0.0.7:5", "[10.0.0.7:6]"},
		{":6", "0.0.0.0:5", "is all addresses"},
		{"10.0.0.7:0", "0.0.0.0:5", "port 0"},
	} {
		if got := fmt.Sprint(example().Advertise(t.Context(), c.typed, netip.MustParseAddrPort(c.bound))); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestSilentNameServerDelaysAnInterfaceByASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, began := example(), time.Now()
		m.Lookup = func(ctx context.Context, _ string) ([]netip.Addr, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		if _, err := m.Bind(t.Context(), "eth0"); err != nil || time.Since(began) != time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func FuzzBind(f *testing.F) {
	f.Add("[fd00::/64]:1")
	f.Add("eth0:7946")
	f.Fuzz(func(t *testing.T, s string) {
		if at, err := example().Bind(t.Context(), s); at.IsValid() != (err == nil) {
			t.Fatalf("%v, %v", at, err)
		}
	})
}

func TestFloatingAddressIsIgnoredBesideASingleOtherOne(t *testing.T) {
	for _, c := range []struct{ typed, fixed, floating, want string }{
		{"eth0", "10.0.0.5", "10.0.0.100 10.0.0.101", "10.0.0.5:7946"},
		{"10.0.0.0/24", "10.0.0.5", "10.0.0.100", "10.0.0.5:7946"},
		{"fd00::/64", "fd00::5", "fd00::100", "[fd00::5]:7946"},
		{"10.0.0.100/24", "10.0.0.5", "10.0.0.100", "10.0.0.100:7946"},
		{"eth0", "fd00::5", "10.0.0.100", "10.0.0.100:7946"},
		{"eth0", "", "10.0.0.5", "10.0.0.5:7946"}, // Some clouds give a machine only a /32.
		{"eth0", "", "10.0.0.5 10.0.0.100", "several addresses"},
		{"eth0", "10.0.0.5 10.0.0.6", "10.0.0.100", "several addresses"},
	} {
		floating := ips(strings.Fields(c.floating)...)
		eth0 := Interface{Name: "eth0", IsUp: true, Addrs: ips(strings.Fields(c.floating + " " + c.fixed)...), Floating: floating}
		m := example()
		m.Interfaces = func(Detail) ([]Interface, error) { return []Interface{eth0}, nil }
		if got := fmt.Sprint(m.Bind(t.Context(), c.typed)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
