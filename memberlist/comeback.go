package memberlist

import (
	"context"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// A member that has been gone for GossipToTheDeadTime may return at any incarnation, because each
// process begins at 1. But a member that was cut off has such an alive message too, from before the
// end. Only the process itself can tell the two apart, so it is challenged, and returns with its
// ack or its refutation.

// A comeback is an alive message that waits for the answer of its member.
type comeback struct {
	alive mlwire.Member
	asked swim.Instant
	over  chan struct{} // closed when the member has returned or said goodbye
}

// comebackTime is for how long an answer counts. A later one may come from a process that has not
// joined us.
const comebackTime = 10 * time.Second

// answerWait returns how long a push/pull waits for the answers. The challenge is repeated after
// half of that.
func (c *Config) answerWait() time.Duration {
	return clamp(c.ProbeTimeout, 10*time.Millisecond, time.Second)
}

// mayBeOld reports whether an alive message about a forgotten member could be from before its end.
func (b *bridge) mayBeOld(p *peer, m *mlwire.Member) bool {
	return p != nil && b.isForgotten(p) && p.isAt(m.Addr, m.Port) && m.Incarnation > 0 && m.Incarnation <= p.Incarnation
}

// doubtComeback challenges the member of an alive message that may be old.
func (b *bridge) doubtComeback(p *peer, m *mlwire.Member) {
	if p.comeback == nil {
		p.comeback = &comeback{over: make(chan struct{})}
	}
	p.comeback.alive, p.comeback.asked, p.doubted = cloneMember(m), b.out.Now(), b.out.Now()
	if b.challenge(p); !p.isRetryDue {
		p.isRetryDue = true
		b.after(b.config.answerWait()/2, func() { b.askAgain(p) })
	}
}

// askAgain repeats a challenge that got no answer, also over a stream, since UDP may be blocked.
func (b *bridge) askAgain(p *peer) {
	p.isRetryDue = false
	if current, _ := b.find(p.Name); current == p && p.comeback != nil {
		b.challenge(p)
		b.host.dial(p.id, p.target)
	}
}

// confirmComeback handles an ack of a member, and reports whether that has brought it back.
func (b *bridge) confirmComeback(p *peer) bool {
	c := p.comeback
	if c == nil || b.out.Now().Sub(c.asked) > comebackTime {
		return false
	}
	b.beginLife(identity{p.Name, p.id.life + 1}, &c.alive)
	return true
}

// endComeback ends the wait for the answer of a member, if there is one.
func (p *peer) endComeback() {
	if p.comeback != nil {
		close(p.comeback.over)
		p.comeback = nil
	}
}

// awaitComebacks gives the members of a list that were challenged time to answer, so that those
// that run are known when Join returns and before MergeRemoteState is called.
func (m *Memberlist) awaitComebacks(list []mlwire.Member) {
	var open []<-chan struct{}
	m.step(func() {
		for i := range list {
			if p, _ := m.bridge.find(list[i].Name); p != nil && p.comeback != nil && list[i].State == int(StateAlive) {
				open = append(open, p.comeback.over)
			}
		}
	})
	ctx, cancel := context.WithTimeout(m.ctx, m.config.answerWait())
	defer cancel()
	for _, over := range open {
		if await(ctx, over) != nil {
			return
		}
	}
}
