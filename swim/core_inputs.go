package swim

import (
	"cmp"
	"fmt"
	"iter"
	"math/rand/v2"
)

// These are the inputs of the owner. Packets are in core_packets.go, timer events in core_tasks.go.

// Announce asks an address to let us join. The member there may have any identity.
// Nothing changes until it answers. The question is repeated, as Config.AnnounceDown
// says, until the member there is active, or is known as a lost one.
//
// Unless you use [Core.SetSeeds], the address then counts as a seed until the core forgets the
// member there. So a seed that restarts is found again, but any other process that takes its
// address is joined too, even if it belongs to another cluster. To prevent that, let your
// runtime or codec drop the packets of other clusters, for example by a name or a key. Or call
// SetSeeds with an empty list, so that no address is remembered, or use [Core.AnnounceOnce]. These two
// do not help in foca's format, where every process accepts every announce.
//
// It returns [ErrLeft] after [Core.Leave] or when we are down for good, [DropEcho] for
// our own address, [ErrFull] if too many addresses have not answered, and [ErrEncode]
// if the codec cannot write the identity or the packet.
func (c *Core[ID, Addr]) Announce(to ID, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if !c.self.running() {
		return ErrLeft
	}
	wasNamed := c.contacts.has(to)
	if err := c.contacts.add(to); err != nil {
		return err
	}
	if err := c.join.announceTo(to, firstPage); err != nil {
		if !wasNamed {
			c.contacts.remove(to)
		}
		return fmt.Errorf("%w: the announce to %v: %w", ErrEncode, to, err)
	}
	c.contacts.arm()
	return nil
}

// AnnounceOnce asks one process to let us join, and does not repeat that. Unlike [Core.Announce], it is not answered by
// another process that has taken the address, which may belong to another cluster, except in foca's format.
func (c *Core[ID, Addr]) AnnounceOnce(to ID, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if !c.self.running() {
		return ErrLeft
	}
	return c.join.announceTo(to, firstPage)
}

// SetSeeds replaces the addresses that are contacted for as long as they are not those of
// active members. Our own address among them is skipped. More than 1,024, together with
// those of [Core.Announce] that have not answered, are [ErrFull]. One that the codec
// cannot write is [ErrEncode].
func (c *Core[ID, Addr]) SetSeeds(seeds []ID, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	return c.contacts.setSeeds(seeds)
}

// Leave leaves the cluster: every header says from now on that we left. NotifyDefunct
// comes when some members have acked that, or after Config.LeaveTimeout.
// [Core.ChangeIdentity] is the way back. A second call is [ErrLeft]. If no member is
// active, or we are down for good, we left at once.
func (c *Core[ID, Addr]) Leave(rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if c.self.state() == Left {
		return ErrLeft
	}
	c.stopTasks()
	c.contacts.stop()
	c.leaver.start()
	return nil
}

// ChangeIdentity takes the identity next, at incarnation 0. At our address it must
// supersede the current identity. At another address it must supersede the member that
// is known there. Else it is [ErrNotSuperseding]. Others hear that we left the old
// address. The current identity is [ErrSameIdentity], and one that the codec cannot
// write is [ErrEncode]. It is the way back after [Core.Leave].
func (c *Core[ID, Addr]) ChangeIdentity(next ID, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if err := c.self.mayBecome(next); err != nil {
		return err
	}
	c.merger.removeMember(next.Addr())
	old, ran := c.self.member(), c.self.running()
	if !ran {
		c.suspicions.restart()
	}
	if c.self.phase == phaseDefunct {
		c.merger.withdrawVerdicts()
	}
	c.self.become(next)
	c.restartTasks()
	if ran && old.ID.Addr() != next.Addr() { // only we know that nobody will answer there any more
		old.State = Left
		c.merger.apply(&Update[ID]{Member: old}, origin{owner: true, spread: true})
	}
	c.finish()
	c.contacts.rearm()
	return nil
}

// ReuseIdentity goes on with an identity that was declared down and could not be
// renewed. Members that remember the verdict will repeat it. The core withdraws its own
// verdicts, because it was probably cut off when it reached them: those members are back as soon
// as they answer or another member lists them. It returns [ErrNotUndead] if we are not down, and
// [ErrLeft] after [Core.Leave].
func (c *Core[ID, Addr]) ReuseIdentity(rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if err := c.self.reuse(); err != nil {
		return err
	}
	c.merger.withdrawVerdicts()
	c.finish()
	c.contacts.rearm()
	return nil
}

// SetMetadata tells the others that our metadata has a new version. It must be higher
// than the last, else it is [ErrStaleVersion].
func (c *Core[ID, Addr]) SetMetadata(version uint64, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if version <= c.self.meta {
		return ErrStaleVersion
	}
	c.self.setMetadata(version)
	c.finish()
	return nil
}

// Apply merges records of another core. For a saved state, use [Core.Restore]. With tell,
// new ones are gossiped. Records of known members follow the order of truth like all
// others. A Down about a member that we hold alive only accuses it. How long a record
// is still remembered counts, but never beyond Config.ForgetAfter. An alive record of
// an earlier identity of our address says that this process follows that one: packets
// for the earlier identity are then for us.
//
// A saved state must therefore include the member's own record, which [Core.State] yields first.
// Without it, members that restart together drop each other's packets, and may be declared down.
//
// A record of generation 0 stands for whichever process runs at its address, so applying it as Down
// names a seed until the record is forgotten. This needs an identity with the method Generation of [ID].
//
// It returns [ErrFull] if some records found no room and [ErrMalformed] if some are
// invalid. The others are applied all the same.
func (c *Core[ID, Addr]) Apply(known iter.Seq[Update[ID]], tell bool, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	var err error
	for u := range known {
		err = cmp.Or(c.merger.restore(u, tell), err)
	}
	c.finish()
	return err
}

// HandleUpdate takes gossip of a format whose packets do not name their sender. Unlike with
// [Core.Apply], its accusers confirm a suspicion, and its proof counts. An invalid update is
// [ErrMalformed].
func (c *Core[ID, Addr]) HandleUpdate(u Update[ID], rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if !u.isValid(&c.limits, &c.ids) {
		return ErrMalformed
	}
	c.in.Reset()
	c.merger.apply(&u, origin{spread: true})
	c.finish()
	return nil
}

// HandleDial takes the result of a connection to a member, as soon as it is known. It
// may come late or twice, and a driver may report connections that the core did not ask
// for. It does nothing if the identity is not an active member.
func (c *Core[ID, Addr]) HandleDial(to ID, said Dialled, rt Runtime[ID]) {
	c.begin(rt)
	defer c.end()
	slot, active := c.members.activeSlot(to)
	if !active || c.cfg.LongestPause == Off {
		return
	}
	wasGone := c.suspicions.proofOf(c.members.at(slot)) == ProofRefused
	switch said {
	case DialAccepted:
		c.detector.handleAccepted(c.members.at(slot))
		c.relays.accept(to)
	case DialRefused:
		if r := c.members.at(slot); !c.holds.needsBothRefusals(r) {
			c.detector.handleRefused(slot, r, c.holds.isTesting(r))
		}
	case DialClosed:
		c.detector.handleClosed(slot, c.members.at(slot), c.holds.isTesting(c.members.at(slot)))
	}
	c.finish() // first: it chooses the next member on the ring, and an early round for an update that was never sent
	if r := c.members.at(slot); !wasGone && c.suspicions.proofOf(r) == ProofRefused {
		c.holds.noteGone(r)
	}
}

// Gossip sends updates to some members now, or only our header if there are none. It chooses among
// the members that have answered us. If there is none yet, it asks some to answer, and their gossip
// follows. It returns [ErrNotConnected] if there is no member left to ask, or after we left or were
// declared down.
func (c *Core[ID, Addr]) Gossip(rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if !c.self.isActive() {
		return ErrNotConnected
	}
	err := c.gossip.sendNow(c.cfg.Gossip.Num)
	c.finish()
	return err
}

// Steer lets the owner choose the receivers of gossip; nil ends that. In place of a round the core
// calls due with the number of receivers that it wants. That function must not call the core: the
// owner answers later, with [Core.GossipTo]. Probes, and the updates that they carry, are not steered.
func (c *Core[ID, Addr]) Steer(due func(receivers int)) { c.gossip.steerBy(due) }

// GossipTo is a round of gossip to some members, as [Core.Steer] asks for. Those that are not active
// get nothing. Its errors are those of [Core.Gossip].
func (c *Core[ID, Addr]) GossipTo(receivers []ID, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if !c.self.isActive() {
		return ErrNotConnected
	}
	c.gossip.sendToChosen(receivers)
	c.finish()
	return nil
}

// AddBroadcast queues a payload for all members. It is copied. It reports false if the
// handler refuses the payload, or if the same payload or a higher version of its name is queued.
//
// Errors: [ErrNoHandler], [ErrEmpty], [ErrTooBig] if no packet has room for it,
// [ErrFull] at Config.MaxBroadcasts, or the handler's own, wrapped.
func (c *Core[ID, Addr]) AddBroadcast(item []byte, rt Runtime[ID]) (accepted bool, err error) {
	c.begin(rt)
	defer c.end()
	if err := c.queue.mayBroadcast(item); err != nil {
		return false, err
	}
	accepted, err = c.queue.receivePayload(item, c.self.id)
	c.finish()
	return accepted, err
}

// Broadcast sends payloads, and nothing else, to some members now. It sends nothing if
// none is queued. Without an active member, or after we left or were declared down, it
// is [ErrNotConnected].
func (c *Core[ID, Addr]) Broadcast(rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if !c.self.isActive() {
		return ErrNotConnected
	}
	c.gossip.broadcast()
	c.finish()
	return nil
}

// SendState sends a payload to the [StateHandler] of one member. If the member has never answered us,
// it is asked to, and the payload waits for that. Like any packet it may get lost.
//
// Errors: [ErrNoHandler], [ErrEmpty], [ErrTooBig] beyond [Core.MaxPayload], and [ErrNotConnected] if we
// or the member are not active.
func (c *Core[ID, Addr]) SendState(to ID, item []byte, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	return c.state.sendOne(to, item)
}

// Sync reconciles with an active member at once, whatever the digests say. Use it if
// the core may have missed something, such as after [Core.Apply] of an old state. It
// takes a few round trips.
//
// It returns [ErrNotConnected] if the identity is not an active member, or we left or
// are down, and [ErrEncode] if the format has no syncs, see [Limits].
func (c *Core[ID, Addr]) Sync(with ID, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	_, active := c.members.activeSlot(with)
	if !active || !c.self.isActive() {
		return ErrNotConnected
	}
	if c.limits.Unsynced {
		return ErrEncode
	}
	c.sync.force(with)
	c.finish()
	return nil
}

// Configure applies new settings, or returns a [ConfigError] and keeps the old ones.
// Suspicions keep their deadlines.
func (c *Core[ID, Addr]) Configure(cfg Config, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	cfg = cfg.WithDefaults()
	if err := validate(cfg, c.codec); err != nil {
		return err
	}
	old := c.cfg
	c.cfg = cfg
	c.members.configure()
	c.queue.configure()
	c.health.add(0) // the highest score may be lower
	if !c.self.isActive() {
		c.contacts.rearm()
		return nil
	}
	if cfg.Period != old.Period || cfg.RoundTrip != old.RoundTrip {
		c.detector.stop()
		c.detector.armProbe()
	}
	if cfg.Announce.Every != old.Announce.Every {
		c.join.stop()
		c.join.start()
	}
	if cfg.Gossip.Every != old.Gossip.Every {
		c.timers.disarm(TimerGossip)
	}
	if cfg.AnnounceDown.Every != old.AnnounceDown.Every {
		c.contacts.rearm()
	}
	c.finish()
	return nil
}

// Believe sets which identities are possible; until then all are. A record of another
// one is dropped ([DropJump]), even if it comes from the owner. Use it for identities
// that contain a time: an identity far ahead of the clock was made up, and no later
// identity of its address would supersede it. A credible identity must stay credible,
// and all members should agree, apart from the difference of their clocks. The function
// must not call the core.
func (c *Core[ID, Addr]) Believe(credible func(ID) bool) { c.ids.isCredible = credible }

// Age moves some counters near their ends, as in a cluster that has run for a very long time:
// our incarnation, the number of the next probe if none runs, and that of the timer events of
// suspicions. It is for simulations. Call it between inputs.
func (c *Core[ID, Addr]) Age(rnd *rand.Rand) {
	c.self.age(rnd)
	c.detector.age(rnd)
	c.suspicions.age(rnd)
}
