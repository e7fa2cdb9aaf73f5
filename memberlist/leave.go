package memberlist

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// Leave tells the cluster that this member leaves. It returns when IndirectChecks members have
// acked that, or after four rounds of gossip, but not before the transport has taken a goodbye or
// nobody is left to tell. If a timeout that is not 0 ends before, it returns an error, unless a
// goodbye was written and two rounds are over, or as many were written as by hashicorp/memberlist
// before it returns. With 0 it returns one if all writes fail.
//
// Within the timeout it then sends the broadcasts that wait, in as many rounds as one broadcast
// needs. It gives that up if the delegates take a second for a round.
//
// Until Shutdown the member still answers, merges updates and sends broadcasts. Leave may be called
// again.
func (m *Memberlist) Leave(timeout time.Duration) error {
	ctx, cancel := m.within(timeout, "leave")
	defer cancel()
	others := m.NumMembers() - 1
	if !m.step(m.bridge.leave) {
		return errShutDown
	}
	if err := await(ctx, m.bridge.self.left); err != nil {
		// An original waits for no ack, and is done after two rounds of gossip.
		isSpread := timeout >= 2*m.config.GossipInterval || m.goodbyes.taken.Load() >= m.config.enoughWrites(others+1)
		if m.ctx.Err() == nil && isSpread && isClosed(m.goodbyes.written) {
			return nil
		}
		return err
	}
	if err := m.awaitGoodbye(ctx, timeout > 0); err != nil {
		return err
	}
	m.finishGoodbyes(ctx, others)
	m.finishBroadcasts(ctx, transmissions(m.config.RetransmitMult, others+1))
	m.notifier.events.wait(ctx)
	return nil
}

// awaitGoodbye returns nil when a goodbye was written, or there is nobody to tell.
func (m *Memberlist) awaitGoodbye(ctx context.Context, mayRepeat bool) error {
	for repeated := false; ; repeated = true {
		settled, others := m.goodbyes.settled(), m.nextInTurn(max(m.config.GossipNodes, 1))
		if len(others) == 0 {
			return nil
		}
		select {
		case <-m.goodbyes.written:
		case <-settled:
		case <-ctx.Done():
		}
		switch {
		case isClosed(m.goodbyes.written):
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case repeated && !mayRepeat:
			return errors.New("the transport took no leave broadcast")
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(m.config.patience() / 2):
		}
		m.sayGoodbye(others)
	}
}

// finishGoodbyes waits until a slow transport has taken enough goodbyes, since the first may have
// gone to a dead member. Their receivers were chosen among some others. If these leave too, or will
// not gossip, it then tells more.
func (m *Memberlist) finishGoodbyes(ctx context.Context, others int) {
	if m.NumMembers() == 0 {
		return
	}
	m.goodbyes.await(ctx, m.config.patience(), m.config.enoughWrites(others+1))
	if (m.NumMembers() < others || !m.config.gossips()) && ctx.Err() == nil {
		m.goodbyes.await(ctx, m.config.patience(), math.MaxInt64)
		m.sayGoodbye(m.nextInTurn(max(m.config.GossipNodes, transmissions(m.config.RetransmitMult, others+1), 1)))
		m.goodbyes.await(ctx, m.config.patience(), math.MaxInt64)
	}
}

func (m *Memberlist) sayGoodbye(others []target) {
	m.step(func() {
		goodbyes := m.bridge.goodbyes()
		for _, to := range others {
			m.send(to, goodbyes)
		}
	})
}

// goodbyes returns ours, and those of the members that have left since. An original may have spent
// its own on the acks for our pings.
func (b *bridge) goodbyes() []byte {
	all := mlwire.Compound{Room: b.config.room()}
	all.Add(b.self.goodbye())
	for known := range b.core.Known() {
		if p := b.peers.byName[known.ID.name]; known.State == swim.Left && p.since >= b.self.since {
			all.Add(p.goodbye())
		}
	}
	return all.Append(nil)
}

// goodbye returns the message which says that the peer left.
func (p *peer) goodbye() []byte { return p.accusation(mlwire.Dead, p.Name) }
