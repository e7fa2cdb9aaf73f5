package memberlist

import (
	"cmp"
	"slices"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// This file has what the bridge adds to the verdicts of the core, so that none comes much later
// than that of an original.

// A task is something that the bridge does at a time. Each peer has at most one of each kind.
type task struct {
	due swim.Instant
	run func()
}

func (b *bridge) after(d time.Duration, run func()) {
	due := b.out.Now().Add(d)
	at := len(b.tasks)
	for at > 0 && b.tasks[at-1].due > due {
		at--
	}
	b.tasks = slices.Insert(b.tasks, at, task{due, run})
}

// wake returns the time until runTimers has something to do.
func (b *bridge) wake() time.Duration {
	if len(b.tasks) == 0 {
		return b.out.Wake()
	}
	return min(b.out.Wake(), max(b.tasks[0].due.Sub(b.out.Now()), 0))
}

func (b *bridge) runTasks() {
	for len(b.tasks) > 0 && b.tasks[0].due <= b.out.Now() {
		run := b.tasks[0].run
		b.tasks[0], b.tasks = task{}, b.tasks[1:]
		run()
	}
}

// fitSettings lets suspicions wait for confirmations only if enough members could give them all. It
// turns the rounds of gossip off while they are held, and neighbours and witnesses while acks are
// slow.
func (b *bridge) fitSettings() {
	cfg := b.config.protocol()
	if b.core.NumActive()-1 < b.config.SuspicionMult-2 {
		cfg.Confirmations = swim.Off
	}
	if b.holdsGossip {
		cfg.Gossip.Every = swim.Off
	}
	if b.slowAck != 0 {
		cfg.LongestPause = swim.Off
	}
	if now := b.core.Config(); cfg.Confirmations != now.Confirmations || cfg.LongestPause != now.LongestPause || cfg.Gossip.Every != now.Gossip.Every {
		_ = b.core.Configure(cfg, b.out) // the core began with these settings
	}
}

// The member of a dead message is asked to refute after each deadStep. It is dead at the last of
// deadSteps, unless it has answered or the core has decided before.
const (
	deadStep  = 5 * time.Second
	deadSteps = 3
)

// noteDead bounds the time for which a dead message waits.
func (b *bridge) noteDead(p *peer) {
	p.deadSince = cmp.Or(p.deadSince, b.out.Now())
	if !p.isJudged {
		p.isJudged = true
		b.after(deadStep, func() { b.judge(p) })
	}
}

func (b *bridge) judge(p *peer) {
	current, state := b.find(p.Name)
	switch {
	case current != p || state != swim.Suspect || p.deadSince == 0 || !b.self.isActive():
		p.isJudged = false
		p.deadSince = 0
	case b.out.Now().Sub(p.deadSince) < deadSteps*deadStep:
		b.challenge(p)
		b.after(deadStep, func() { b.judge(p) })
	default:
		p.isJudged = false
		p.deadSince = 0
		b.condemn(p)
	}
}

// condemn makes a member dead. The core takes no verdict of others about an active member, so it is
// told that this life has left, and that the next one is down.
func (b *bridge) condemn(p *peer) {
	_ = b.core.Apply(slices.Values([]update{p.record(swim.Left)}), false, b.out) // it is known
	for i := range b.out.Notifications {
		if n := &b.out.Notifications[i]; n.Kind == swim.NotifyDown && n.Member.ID == p.id {
			n.Member.State = swim.Down
		}
	}
	p.id.life++
	b.apply(p.record(swim.Down), false)
}

// challenge asks a member to refute, with a ping that only a process of its name answers.
func (b *bridge) challenge(p *peer) {
	notice := mlwire.Compound{Room: b.config.room()}
	notice.Add(b.self.ping(p.Name, b.pings.add(&header{Message: swim.MessageGossip, Dst: p.id}, b.out.Now())).Append(nil))
	notice.Add(p.accusation(mlwire.Suspect, b.self.Name))
	b.host.send(p.target, notice.Append(nil))
}

// newMemberTime is for how long after we have learnt of a member its goodbye may be that of an
// earlier process.
const newMemberTime = 10 * time.Second

// doubtDeparture challenges a member that is gone, although a process of that name seems to run.
// Each process begins at incarnation 1, so the end of the last one hides the next, which gets no
// gossip and cannot refute.
func (b *bridge) doubtDeparture(p *peer) {
	if now := b.out.Now(); b.self.isActive() && (p.doubted == 0 || now.Sub(p.doubted) > time.Second) {
		p.doubted = now
		b.challenge(p)
	}
}
