package identity

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/localaddr"
	"github.com/selkie-go/selkie/internal/node/problem"
)

const (
	// lookupEvery is about how often an advertised name is looked up.
	lookupEvery = time.Minute
	// watchEvery is how often the node checks whether its machine still has its address.
	watchEvery = 5 * time.Second
)

// A FollowConfig has the addresses of a node that starts.
type FollowConfig struct {
	Machine localaddr.Machine
	// Advertise is the configured address to advertise, which may be empty.
	Advertise string
	Bound     netip.AddrPort
	// Current returns the advertised address. Any goroutine calls it.
	Current  func() netip.AddrPort
	Problems *problem.List
	// Moved is called on the loop after the node has taken another address.
	Moved func()
}

// A follower watches the addresses of a node, on a goroutine of its own.
type follower struct {
	FollowConfig
	self *Self
	name string // name is looked up periodically. It is empty if the advertised address is fixed.
	// watched holds the bound and the advertised address, each only if it was on a local interface
	// when it was chosen.
	watched struct{ bound, advertised netip.Addr }
}

// FollowAddress moves the node when its advertised name, interface or subnet leads to another
// address. If the machine loses an address from which the node cannot move, it reports a problem.
func (p *Self) FollowAddress(cfg FollowConfig) {
	f := &follower{FollowConfig: cfg, self: p}
	if name := withPort(cfg.Advertise, cfg.Bound.Port()); cfg.Advertise != "" && !isLiteral(name) {
		f.name = name
	}
	f.watched.advertised = f.ifLocal(cfg.Current().Addr())
	f.watched.bound = f.watched.advertised
	if cfg.Bound.Addr() != cfg.Current().Addr() {
		f.watched.bound = f.ifLocal(cfg.Bound.Addr())
	}
	if f.name != "" || f.isWatching() {
		p.loop.Go(f.run)
	}
}

// ifLocal returns an address if the machine has it and may lose it, and otherwise zero.
func (f *follower) ifLocal(ip netip.Addr) netip.Addr {
	if ip.IsLoopback() || ip.IsUnspecified() || !f.Machine.Has(ip) {
		return netip.Addr{}
	}
	return ip
}

func (f *follower) isWatching() bool {
	return f.watched.bound.IsValid() || f.watched.advertised.IsValid()
}

func (f *follower) run() {
	nextLookup := func() time.Time { return time.Now().Add(lookupEvery + rand.N(lookupEvery/4)) }
	for due := nextLookup(); ; {
		wait := time.Until(due)
		if f.isWatching() {
			wait = min(wait, watchEvery)
		}
		if chans.Sleep(f.self.loop.Context(), wait) != nil {
			return
		}
		isDue := !time.Now().Before(due)
		if isDue {
			due = nextLookup()
		}
		text := f.check(isDue)
		f.Problems.Set(time.Now(), problem.Address, text)
	}
}

// check switches to a new address if necessary and possible. It returns a description of any
// remaining problem, or "".
func (f *follower) check(mustLookUp bool) string {
	bound, advertised := f.watched.bound, f.watched.advertised
	if f.hasLost(bound) {
		return fmt.Sprintf("this machine no longer has the address %v, to which this member is bound, and has %s: "+
			"restore the address, or restart the member", bound, f.Machine.Addresses())
	}
	isLost := advertised != bound && f.hasLost(advertised)
	if f.name != "" && (isLost || mustLookUp) {
		before := f.Current()
		f.self.CheckName(f.Machine, f.name, f.Bound)
		if after := f.Current(); after != before {
			f.watched.advertised = f.ifLocal(after.Addr())
			isLost = false
			f.self.loop.DoIfOpen(f.Moved)
		}
	}
	if !isLost {
		return ""
	}
	remedy := "restore the address, or restart the member with another one"
	if f.name != "" {
		remedy = fmt.Sprintf("it moves as soon as %.80q leads to one other address", f.Advertise)
	}
	return fmt.Sprintf("this machine no longer has the address %v, which this member advertises, and has %s: %s", advertised, f.Machine.Addresses(), remedy)
}

func (f *follower) hasLost(ip netip.Addr) bool { return ip.IsValid() && !f.Machine.Has(ip) }

// CheckName resolves the advertised host name, and takes a new identity if the name no longer
// resolves to our address.
func (p *Self) CheckName(m localaddr.Machine, name string, bound netip.AddrPort) {
	found, err := m.Advertise(p.loop.Context(), name, bound)
	p.loop.DoIfOpen(func() {
		p.lookups.Report(p.loop.Log(), p.loop.Clock(), "our own name not found", name, err)
		if err != nil {
			return // we stay where we are
		}
		self := p.loop.Core().Self()
		if !self.State.Active() {
			return // a new identity would bring us back
		}
		for _, at := range found {
			if id, _ := At(at, 0); id.Addr() == self.ID.Addr() {
				return // still one of them
			}
		}
		isOtherFamily := found[0].Addr().Is4() != self.ID.Addr().AddrPort().Addr().Is4()
		if isOtherFamily && m.Has(found[0].Addr()) {
			return // Our interface has lost its address of the family that the cluster uses.
		}
		if err := p.renew(found[0]); err != nil {
			p.loop.Log().Warn("our own name has another address, and we cannot change to it", "error", err)
			return
		}
		p.loop.Log().Info("our address has changed", "from", self.ID.Addr(), "to", p.loop.Core().Self().ID.Addr())
	})
}
