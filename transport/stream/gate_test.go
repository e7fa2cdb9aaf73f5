package stream

import (
	"net"
	"net/netip"
	"testing"
)

// A visitor is a socket that knows where it comes from, and whether it was closed.
type visitor struct {
	net.Conn
	from   string
	closed bool
}

func (v *visitor) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(v.from), 1))
}

func (v *visitor) Close() error {
	v.closed = true
	return nil
}

func newTestGate(conns int) *gate {
	return &gate{limits: Limits{Conns: conns, Trusted: 2}.withDefaults(), sources: make(map[netip.Prefix]int)}
}

func enter(t *testing.T, g *gate, from string) (*visitor, *pass) {
	t.Helper()
	v := &visitor{from: from}
	p := g.enter(v)
	if p == nil {
		t.Fatalf("%v was refused", from)
	}
	return v, p
}

func TestTheSourceWithTheMostMakesWay(t *testing.T) {
	for name, sources := range map[string][2]string{
		"of one address": {"10.0.0.1", "10.0.0.1"},
		"of one network": {"2001:db8::1", "2001:db8::2"},
	} {
		g := newTestGate(3)
		other, _ := enter(t, g, "10.0.0.9")
		first, _ := enter(t, g, sources[0])
		second, _ := enter(t, g, sources[1])
		third, _ := enter(t, g, sources[0])
		if !first.closed || second.closed || third.closed || other.closed {
			t.Errorf("%s: closed are %t, %t, %t and another one's %t; the oldest has to go", name, first.closed, second.closed, third.closed, other.closed)
		}
		if want := (Stats{Accepted: 4, Refused: 1}); g.stats != want {
			t.Errorf("%s: counted %+v, want %+v", name, g.stats, want)
		}
	}
}

func TestThePreferredMakeWayForNobodyElse(t *testing.T) {
	g := newTestGate(3)
	g.prefer = func(at netip.Addr) bool { return at == netip.MustParseAddr("10.0.0.1") }
	enter(t, g, "10.0.0.1")
	stranger, _ := enter(t, g, "10.0.0.2")
	enter(t, g, "10.0.0.1")
	enter(t, g, "10.0.0.1")
	if !stranger.closed {
		t.Error("the stranger is still there")
	}
	late := &visitor{from: "10.0.0.3"}
	if g.enter(late) != nil || !late.closed {
		t.Error("a stranger was let in in the place of one that is preferred")
	}
}

func TestTheTrustedLeaveTheirPlaceToStrangers(t *testing.T) {
	g := newTestGate(1)
	first, a := enter(t, g, "10.0.0.1")
	for range 2 { // again changes nothing
		if !a.trust() {
			t.Fatal("not trusted")
		}
	}
	second, b := enter(t, g, "10.0.0.1")
	if !b.trust() {
		t.Fatal("not trusted")
	}
	third, c := enter(t, g, "10.0.0.1")
	if c.trust() {
		t.Error("one more is trusted than there are places")
	}
	b.leave()
	if !c.trust() {
		t.Error("the place of the trusted was not given back")
	}
	enter(t, g, "10.0.0.1")
	if first.closed || second.closed || third.closed {
		t.Error("somebody who is trusted made way for a stranger")
	}
	if g.stats.RefusedTrusted != 1 {
		t.Errorf("counted %+v", g.stats)
	}
}

func TestAPlaceIsGivenBackOnce(t *testing.T) {
	g := newTestGate(2)
	_, first := enter(t, g, "10.0.0.1")
	_, second := enter(t, g, "10.0.0.1")
	_, third := enter(t, g, "10.0.0.1") // in the place of the first
	second.trust()
	for range 3 {
		first.leave()
		second.leave()
		third.leave()
	}
	if len(g.strangers) != 0 || g.trusted != 0 || len(g.sources) != 0 {
		t.Errorf("%d strangers, %d trusted, from %v", len(g.strangers), g.trusted, g.sources)
	}
	if first.trust() || second.trust() || first.isTrusted() || second.isTrusted() {
		t.Error("who is gone is trusted")
	}
}
