package memberlist

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// A push/pull names no receiver, and another cluster may have taken over an address. So those that
// no program has asked for first make sure of their partner.

var (
	errStranger = errors.New("all of its other members are strangers")
	errDeclined = errors.New("it is alone and has disabled healing")
)

// isThere reports whether a process with the name of a member answers at its address.
func (m *Memberlist) isThere(to Address) bool {
	if !m.outbox.isSlow() {
		if _, err := m.ping(to, m.config.ProbeTimeout); err == nil {
			return true
		}
	}
	var ping *mlwire.Message
	if !m.step(func() { ping = m.bridge.self.ping(to.Name, m.bridge.pings.nextSeq()) }) {
		return false
	}
	_, err := m.network.exchange(m.ctx, to, m.config.TCPTimeout, func() *mlwire.Message { return ping })
	return err == nil
}

// pushPullWithMember is a push/pull with one member that is there.
func (m *Memberlist) pushPullWithMember(to Address, pushPull func(Address) error) {
	var err error
	if began := time.Now(); m.isThere(to) {
		err = pushPull(to)
	} else {
		measure(m.config.MetricLabels, began, "pushPullNode")
		err = fmt.Errorf("it does not answer at %s", to.Addr)
	}
	m.logPushPull(to, err)
}

func (m *Memberlist) logPushPull(with Address, err error) {
	if err != nil && m.ctx.Err() == nil {
		m.log.printf("ERR", "Push/Pull with %q failed: %v", with.Name, err)
	}
}

// aloneTime is for how long a lost member has to be alone before it is joined. A process that has
// just started may be about to join another cluster.
const aloneTime = 5 * time.Second

// pause waits for some time, or until Shutdown.
func (m *Memberlist) pause(d time.Duration) {
	select {
	case <-m.ctx.Done():
	case <-time.After(d):
	}
}

// heal is a push/pull with a member that was lost, unless that is of another cluster now.
func (m *Memberlist) heal(to Address, join bool) {
	if m.config.DisableHealing && !m.isActive(to.Name) {
		return
	}
	_, isAlone, err := m.examine(to, m.bridge.remembers)
	if m.config.DisableHealing && isAlone { // It is a new process that has not joined us.
		return
	}
	var missesUs bool
	if m.step(func() { missesUs = m.bridge.missesUs(to.Name) }); isAlone && !missesUs {
		m.pause(aloneTime)
		_, _, err = m.examine(to, m.bridge.remembers)
	}
	if errors.Is(err, errStranger) || errors.Is(err, errDeclined) {
		m.step(func() { m.bridge.giveUp(to.Name) })
	}
	if err == nil {
		err = m.pushPull(to, join)
	}
	m.logPushPull(to, err)
}

// isActive reports whether another member is alive or suspect.
func (m *Memberlist) isActive(name string) bool {
	state := swim.Left
	m.step(func() { _, state = m.bridge.find(name) })
	return state.Active()
}

// declines reports whether a push/pull is the examination that precedes healing, and this member
// wants to stay alone. It then answers with an empty list.
func (m *Memberlist) declines(request *mlwire.Message) (declines bool) {
	if m.config.DisableHealing && len(request.Members) == 0 {
		m.step(func() { declines = m.bridge.core.NumActive() == 0 })
	}
	return declines
}

// restartTime is less than a process needs to end and start again.
const restartTime = 100 * time.Millisecond

// missesUs reports whether a member that is gone has just pinged us by name. Then it is no new
// process.
func (b *bridge) missesUs(name string) bool {
	p, _ := b.find(name)
	return p != nil && p.pingedUs != 0 && b.out.Now().Sub(p.pingedUs) < restartTime
}

// examine reads the list of a member, and tells nothing. It returns the member's own entry, and an
// error unless the member is alone, or another entry vouches for it. That is asked under the lock.
func (m *Memberlist) examine(to Address, vouches func(mlwire.Member) bool) (own mlwire.Member, isAlone bool, err error) {
	theirs, err := m.network.exchange(m.ctx, to, m.config.TCPTimeout, func() *mlwire.Message { return &mlwire.Message{Kind: mlwire.PushPull} })
	if err != nil {
		return own, false, err
	}
	if len(theirs.Members) == 0 {
		return own, false, errDeclined
	}
	at := slices.IndexFunc(theirs.Members, func(other mlwire.Member) bool { return other.Name == to.Name })
	if at < 0 {
		return own, false, errors.New("another process has its address")
	}
	own = theirs.Members[at]
	others := slices.DeleteFunc(theirs.Members, func(other mlwire.Member) bool { return other.Name == to.Name })
	if len(others) == 0 {
		return own, true, nil
	}
	err = errStranger
	m.step(func() {
		if slices.ContainsFunc(others, vouches) {
			err = nil
		}
	})
	return own, false, err
}

// isAckOfTheDead reports whether a message answers a ping for a member that has been dead for a
// while, and of which our cluster has no news. A process of another cluster may have its name, so
// its gossip must not bring members before it was examined.
func (b *bridge) isAckOfTheDead(m mlwire.Message) bool {
	if m.Kind != mlwire.Ack {
		return false
	}
	_, p := b.answerer(m.SeqNo)
	return p != nil && p.State == int(StateDead) && b.out.Now().Sub(max(p.since, p.doubted)) > b.config.ProbeInterval
}

// keepRefutation remembers an alive message from such an ack, if it would bring a dead member back.
// An original refutes only once, and may be about to join us with a list from before.
func (b *bridge) keepRefutation(m *mlwire.Member) {
	if p, state := b.find(m.Name); state == swim.Down && p.isAt(m.Addr, m.Port) && m.Incarnation > p.Incarnation {
		p.refutedAt = m.Incarnation
	}
}

// giveUp stops looking for a dead member.
func (b *bridge) giveUp(name string) {
	if p, state := b.find(name); state == swim.Down && b.isForgotten(p) {
		u := p.record(swim.Left)
		u.Remaining = 1
		b.apply(u, false)
	}
}

// remembers reports whether we know a name at an address, in any state.
func (b *bridge) remembers(m mlwire.Member) bool {
	p, _ := b.find(m.Name)
	if m.Name == b.self.Name {
		p = &b.self.peer
	}
	return p != nil && p.isAt(m.Addr, b.config.portOf(&m))
}

func (m *Memberlist) rejoin(to target) { m.repairs.try(func() { m.heal(to.Address, true) }) }

// repair reads the list of a member that has answered, unless its refutation arrives by itself. The
// core gives its verdict a quarter of a round trip after the last notice, so the wait leaves half
// of that time for the push/pull.
func (m *Memberlist) repair(to target) {
	m.repairs.try(func() {
		m.pause(m.config.protocol().RoundTrip / 8)
		state := swim.Alive
		m.step(func() { _, state = m.bridge.find(to.Name) })
		if state == swim.Suspect || state == swim.Down {
			m.heal(to.Address, state == swim.Down)
		}
	})
}

// catchUpTime returns after how long our refutation has spread.
func (c *Config) catchUpTime() time.Duration {
	if c.GossipInterval <= 0 {
		return time.Second
	}
	return 5 * min(c.GossipInterval, time.Second/5)
}

// joined notes that a push/pull of a join has ended. It is news unless the other member knew us
// before. If delegates have held up its list for some time, we have missed the gossip since.
func (b *bridge) joined(wasKnown bool, age time.Duration) {
	if b.self.began, b.hasCaughtUp = b.out.Now(), false; !wasKnown {
		b.announce()
	}
	if !wasKnown && age > b.config.catchUpTime() && b.config.PushPullInterval > 0 {
		b.host.catchUp()
	}
}

// catchUpSoon brings a push/pull forward if we have just joined. Others may have taken the end of
// the last process for ours, and have sent us no gossip since.
func (b *bridge) catchUpSoon() {
	if b.isCatchUpDue || !b.hasJustJoined() || b.config.PushPullInterval <= 0 {
		return
	}
	b.isCatchUpDue = true
	b.hasCaughtUp = true
	b.after(b.config.catchUpTime(), func() {
		if b.isCatchUpDue = false; b.self.isActive() {
			b.host.catchUp()
		}
	})
}

func (m *Memberlist) catchUp() { m.repairs.try(func() { m.pushPullRound(m.swapLists) }) }

// swapLists is a push/pull without the state of the program, which expects none at this time.
func (m *Memberlist) swapLists(with Address) error {
	theirs, err := m.network.exchange(m.ctx, with, m.config.TCPTimeout, func() *mlwire.Message {
		ours := &mlwire.Message{Kind: mlwire.PushPull}
		m.step(func() { ours.Members = m.bridge.listToSend() })
		return ours
	})
	if err != nil {
		return err
	}
	theirs.Join = false
	return m.mergeMembers(theirs)
}
