package pathcheck

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pace"
	"github.com/selkie-go/selkie/internal/node/pathcheck/reach"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/internal/node/problem"
	"github.com/selkie-go/selkie/internal/openfiles"
	"github.com/selkie-go/selkie/swim"
)

// Checker finds out whether this node and the others can reach each other, see package reach. It
// checks after joining and after symptoms, so a healthy cluster sends nothing for it. The loop
// calls it.
type Checker struct {
	cfg      Config
	env      *loop.Env
	core     loop.Records
	trials   *tester // trials is nil on foca's wire.
	monitor  *reach.Monitor
	evidence evidence
	budget   *pace.Budget
	turn     pace.Deferral // turn puts off the next round while the node is busy.
	resumes  swim.Instant  // resumes is when a deferred round is considered again.

	seeds        []reach.Witness      // seeds has the seeds that have answered most recently.
	senders      []swim.ID            // senders has the members that were heard last, which may be down by now.
	self         swim.Member[swim.ID] // self is our record as of the loop's last turn.
	misaddressed swim.Addr            // A member advertises this address, but answers only at a seed's address.
	isLate       bool                 // The ack of the running probe is late.
	wasLate      bool                 // The ack of the previous probe was late.
	hasSymptom   bool                 // The next round has a reason other than a join.
	block        block                // After a sign of a firewall, the next round does not wait until the node is calm.
	isReached    bool                 // A datagram or stream from a member has arrived.
}

// A Config configures a checker.
type Config struct {
	Loop     *loop.Loop
	Client   *peer.Client
	Features *peer.Features
	Problems *problem.List
	Bound    netip.AddrPort // Bound is the address on which the transport listens.
	Refuser  link.Refuser   // Refuser sends from another port. It is nil if the transport cannot.
	OnlyTCP  bool           // Datagrams travel over TCP connections.
	// WasOurs reports whether this process has used the given generation. It is called on the loop.
	WasOurs func(generation uint64) bool
	// HoldsStreams reports whether both an outgoing and an incoming idle stream are open. It is
	// called on the loop.
	HoldsStreams func() bool
}

// NewChecker returns a checker that has no check scheduled.
func NewChecker(cfg Config) *Checker {
	env, core := cfg.Loop.Env, cfg.Loop.Core()
	protocol := core.Config()
	// A member that lists us as down sends us one packet per AnnounceDown.Every.
	memory := max(time.Minute, 2*protocol.AnnounceDown.Every)
	p := &Checker{
		cfg: cfg, env: env, core: core,
		monitor: reach.NewMonitor(memory), self: core.Self(), budget: cfg.Client.Budget(), turn: cfg.Client.Budget().NewDeferral(),
		evidence: evidence{core: core, holdsStreams: cfg.HoldsStreams},
	}
	if cfg.Loop.Wire().Foreign() {
		return p
	}
	p.trials = &tester{
		env: env, core: core, requests: cfg.Client, features: cfg.Features, apart: cfg.Refuser, wasOurs: cfg.WasOurs,
		timeout: max(trialTime, protocol.RoundTrip), streamTries: streamTries, suspect: p.SuspectWith,
	}
	if p.cfg.OnlyTCP {
		p.trials.streamTries = 1
		p.trials.timeout = max(handshakeTrialTime, p.trials.timeout)
	}
	return p
}

// NoteReached notes that a datagram or a stream of another member has arrived at our address.
func (p *Checker) NoteReached() { p.isReached = true }

// NoteDatagram records a datagram from another member. packet is zero if the datagram carried a
// [link.Message].
func (p *Checker) NoteDatagram(packet link.Packet) {
	p.NoteReached()
	p.evidence.note(packet)
}

// NoteDeclaredDown notes that other members have declared this node down.
func (p *Checker) NoteDeclaredDown() { p.monitor.DeclaredDown(p.env.Clock()) }

// HandleDatagram begins to test the paths to a member that has asked for that in a datagram.
func (p *Checker) HandleDatagram(m link.Message) error { return p.trials.handleDatagram(m) }

// HandleStream tests the paths to a member that has asked for that over a stream, and returns the
// answer.
func (p *Checker) HandleStream(m link.Message, source netip.Addr) (link.Message, error) {
	return p.trials.handleStream(m, source)
}

// Survey tests whether a stream and a maximum-size datagram reach a member.
func (p *Checker) Survey(to swim.ID) inspect.Paths { return p.trials.survey(to) }

// Suspect asks for a check, because something hints at a broken path.
func (p *Checker) Suspect() { p.SuspectWith(swim.ID{}) }

// SuspectWith schedules a connectivity check that tests the given member first.
func (p *Checker) SuspectWith(id swim.ID) {
	p.hasSymptom = true
	p.monitor.Suspect(p.env.Clock(), id)
}

// StreamFailed asks for a connectivity check that tests the given member first. If the stream seems
// blocked, the check does not wait until the node is calm, because a node whose data fills its link
// may never be.
func (p *Checker) StreamFailed(to swim.ID, isBlocked bool) {
	p.SuspectWith(to)
	if isBlocked {
		p.block = outgoingBlock
		p.resumes = 0
	}
}

// FollowProbe asks for a check if two acks in a row are late. A single late ack may only mean that
// its sender is down.
func (p *Checker) FollowProbe(timer swim.TimerKind, isUnanswered bool) {
	if timer == swim.TimerProbe {
		p.wasLate = p.isLate
		p.isLate = false
	}
	if timer == swim.TimerIndirect && isUnanswered && !p.isLate {
		if p.isLate = true; p.wasLate {
			p.Suspect()
		}
	}
}

// Joined asks for a check. If packets arrive, it waits until the rush of joining is over.
func (p *Checker) Joined() {
	at := p.env.Clock()
	if p.isReached {
		at = at.Add(time.Second + rand.N(time.Second))
	}
	p.monitor.Suspect(at, swim.ID{})
}

// SeedAnswered notes the member at the address of a seed.
func (p *Checker) SeedAnswered(seed netip.AddrPort, member swim.ID) {
	w := reach.Witness{ID: member, LastSeen: p.env.Clock()}
	if seed != member.Addr().AddrPort() || member.Addr() == p.self.ID.Addr() {
		w.Seed = seed
	}
	for i, known := range p.seeds {
		if known.ID == w.ID && known.Seed == w.Seed {
			p.seeds[i] = w
			return
		}
	}
	p.seeds = append(p.seeds[max(0, len(p.seeds)-reach.Witnesses+1):], w)
	p.hasSymptom = p.hasSymptom || w.Seed.IsValid() // Only a check shows whether the seed's advertised address works.
	p.Joined()
}

// OwnAddressIsSeed checks which node answers at our advertised address, unless the address is
// certainly ours. A configuration copied from the seed may make us advertise the seed's address.
func (p *Checker) OwnAddressIsSeed() {
	self := p.self.ID
	at := self.Addr().AddrPort()
	if p.trials == nil || at == p.cfg.Bound {
		return
	}
	p.env.Go(func() {
		if p.cfg.Bound.Addr().IsUnspecified() && at.Port() == p.cfg.Bound.Port() && identity.ThisMachine().Has(at.Addr()) {
			return
		}
		c := p.trials.dial(self, at, swim.ID{})
		p.env.DoIfOpen(func() {
			if c.outcome == reach.Works && !p.trials.wasOurs(c.member.Generation()) {
				p.SeedAnswered(at, c.member)
			}
		})
	})
}

// Heard records that a protocol packet arrived from a member.
func (p *Checker) Heard(from swim.ID) {
	p.monitor.Heard(p.env.Clock(), from)
	if !slices.Contains(p.senders, from) && p.core.Reached(from) {
		if len(p.senders) == reach.Witnesses {
			p.senders = slices.Delete(p.senders, 0, 1)
		}
		p.senders = append(p.senders, from)
	}
}

// IsKnown reports whether the node has determined if other members can reach it.
func (p *Checker) IsKnown() bool { return p.trials == nil || p.isReached || p.monitor.HasDecided() }

// IsSilent reports whether a member does not answer at its address.
func (p *Checker) IsSilent(id swim.ID) bool {
	return id.Addr() == p.misaddressed || loop.IsDown(p.core, id)
}

// Due returns when to call Run.
func (p *Checker) Due() swim.Instant {
	if p.trials == nil {
		return loop.Never
	}
	return max(p.monitor.Due(), p.resumes)
}

// Run begins a round of trials if one is due, and the node has time for it.
func (p *Checker) Run() {
	self := p.core.Self()
	if self.ID != p.self.ID || self.Incarnation != p.self.Incarnation {
		p.Suspect() // Our record has changed because other members have suspected us.
	}
	if p.self = self; p.Due() == loop.Never || p.env.Clock() < p.Due() {
		return
	}
	wait := p.turn.Wait()
	if wait > 0 && p.block == noBlock {
		p.resumes = p.env.Clock().Add(wait)
		return
	}
	if p.reliesOnEvidence() {
		return
	}
	r := round{self: self.ID, isForced: wait == 0 && !p.budget.IsCalm(), expected: p.block}
	p.hasSymptom = false
	p.block = noBlock
	witnesses := p.monitor.Begin(p.env.Clock(), p.candidates())
	if !self.Active() {
		witnesses = nil
	}
	witnesses = slices.DeleteFunc(witnesses, p.hasDeparted)
	if len(witnesses) == 0 {
		p.finish(nil)
		return
	}
	for i, w := range witnesses {
		for _, seed := range p.seeds {
			if seed.ID.Addr() == w.ID.Addr() {
				witnesses[i].Seed = seed.Seed
			}
		}
	}
	p.env.Go(func() { p.runRound(r, witnesses) })
}

// hasDeparted reports whether a witness has left or is forgotten, so that its address may have a
// new owner. The lack of a record alone does not show that: a node that receives no datagrams has
// no records of its living witnesses either.
func (p *Checker) hasDeparted(w reach.Witness) bool {
	m, isKnown := p.core.Member(w.ID.Addr())
	if !isKnown {
		return p.env.Clock().Sub(w.LastSeen) > p.core.Config().ForgetAfter
	}
	return m.ID == w.ID && m.State == swim.Left
}

// A round holds the node's state at the start of a set of path tests.
type round struct {
	self     swim.ID
	isForced bool // The round has waited in vain for the node to be calm, so its results count in any case.
	expected block
}

// runRound tries the witnesses, and passes the results to the loop. Any goroutine but the loop may
// call it.
func (p *Checker) runRound(r round, witnesses []reach.Witness) {
	results, blocks := make([]reach.Trial, len(witnesses)), make([]block, len(witnesses))
	var all sync.WaitGroup
	for i, w := range witnesses {
		all.Go(func() { results[i], blocks[i] = p.trials.run(r.self, w, r.expected) })
	}
	if all.Wait(); p.env.Context().Err() != nil {
		return
	}
	found := slices.Max(blocks)
	p.env.DoIfOpen(func() {
		if !r.isForced && p.mayBeOurDelay(results, found) {
			p.block = max(p.block, r.expected)
			p.monitor.Abandon(p.env.Clock())
			return
		}
		p.block = max(p.block, found)
		p.finish(results)
	})
}

// reliesOnEvidence cancels or delays the round that is due if ordinary traffic can replace it, and
// reports whether it has.
func (p *Checker) reliesOnEvidence() bool {
	switch {
	case p.hasSymptom || p.cfg.OnlyTCP || p.monitor.IsOpen():
		return false
	case p.evidence.isComplete():
		p.monitor.Skip()
	case p.evidence.await():
		p.monitor.Delay(p.env.Clock().Add(evidenceTime))
	default:
		return false
	}
	return true
}

// mayBeOurDelay reports whether the node's own load could explain a failure of some trials. A full
// link still lets single packets through, so it explains only a connection that opens and then
// stalls. No load explains a block.
func (p *Checker) mayBeOurDelay(results []reach.Trial, found block) bool {
	has := func(o reach.Outcome) bool {
		return slices.ContainsFunc(results, func(t reach.Trial) bool { return slices.Contains(t.Outcomes[:], o) })
	}
	isBusy := !p.budget.IsCalm() && found == noBlock
	isFull := p.budget.IsLinkFull() || p.cfg.Client.Streams().IsCrowded()
	return (isBusy && has(reach.Silent)) || ((isBusy || isFull) && has(reach.Unanswered))
}

// candidates returns a few random active members, followed by fallbacks in case none is active.
// Each has answered us or is a configured seed, because addresses learned from other members may be
// forged.
func (p *Checker) candidates() []reach.Witness {
	var sample []reach.Witness
	count := 0
	for m := range p.core.Known() {
		if !m.Active() || !p.core.Reached(m.ID) {
			continue
		}
		w := reach.Witness{ID: m.ID}
		if count++; len(sample) <= reach.Witnesses {
			sample = append(sample, w)
		} else if i := rand.N(count); i < len(sample) {
			sample[i] = w
		}
	}
	rand.Shuffle(len(sample), func(i, k int) { sample[i], sample[k] = sample[k], sample[i] })
	others := slices.Clone(p.seeds)
	for _, id := range p.senders {
		others = append(others, reach.Witness{ID: id})
	}
	if len(sample) == 0 { // The shuffle gives every fallback witness a turn.
		rand.Shuffle(len(others), func(i, k int) { others[i], others[k] = others[k], others[i] })
	}
	return append(sample, others...)
}

// awaitsSecondWitness reports whether one member has answered us, and another is still to be
// introduced. A failure seen with only one member may be that member's fault.
func (p *Checker) awaitsSecondWitness() bool {
	reached, awaited := 0, false
	for m := range p.core.Known() {
		if m.Active() && p.core.Reached(m.ID) {
			reached++
		} else if m.State == swim.Alive {
			awaited = true
		}
	}
	return reached == 1 && awaited
}

func (p *Checker) finish(results []reach.Trial) {
	for _, t := range results {
		if at := t.ID.Addr(); t.IsAstray() {
			p.misaddressed = at
		} else if at == p.misaddressed && t.HasAnswered {
			p.misaddressed = swim.Addr{}
		}
	}
	p.turn = p.budget.NewDeferral() // This round may not have waited for its turn.
	p.monitor.Finish(p.env.Clock(), results)
	if p.awaitsSecondWitness() {
		p.monitor.Postpone()
	}
	r := p.monitor.Report(reach.Self{Advertised: p.self.ID.Addr().AddrPort(), Bound: p.cfg.Bound, OnlyTCP: p.cfg.OnlyTCP})
	r.Streams = blameFiles(r.Streams)
	if p.cfg.OnlyTCP {
		r.Unreachable = blameFiles(r.Unreachable)
	}
	now := time.Now()
	p.cfg.Problems.Set(now, problem.Unreachable, r.Unreachable)
	p.cfg.Problems.Set(now, problem.Datagrams, r.Datagrams)
	p.cfg.Problems.Set(now, problem.Streams, r.Streams)
}

// blameFiles replaces the description of a connection problem if the process has run out of file
// descriptors.
func blameFiles(description string) string {
	if description != "" && openfiles.AreExhausted() {
		return "connections fail, because " + openfiles.Advice
	}
	return description
}
