package memberlist

import (
	"context"
	"errors"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// An updateCall is a call of UpdateNode.
type updateCall struct {
	*writes                 // of our alive message, since it has the metadata of this call or a later one
	number  uint64          // among the calls of NodeMeta
	told    <-chan struct{} // closed when the message has no transmissions left; nil if it had none
}

var (
	errUpdateNotWritten = errors.New("the transport took no update broadcast")
	errUpdateAfterLeave = errors.New("no update is broadcast by a member that has left")
)

// UpdateNode asks [Delegate.NodeMeta] again, and returns when the result was gossiped and the
// transport has taken that, or nobody is there to tell. After a timeout that is not 0 it returns an
// error, and gossip goes on. While all writes fail it tries again, with a timeout of 0 once. If a
// later call replaces the update, the timeout is an error only if a write has failed. A goodbye
// replaces it too, and after one an update is an error.
//
// Without a Delegate it announces the Meta of [Memberlist.LocalNode].
func (m *Memberlist) UpdateNode(timeout time.Duration) error {
	ctx, cancel := m.within(timeout, "update")
	defer cancel()
	var err error
	call, asked := &updateCall{writes: newWrites()}, make(chan struct{})
	ask := func() {
		defer close(asked)
		err = m.renewMeta(ctx, call)
	}
	if !m.updates.try(ask) { // however short the timeout is
		m.updates.run(ctx, ask)
	}
	if late := await(ctx, asked); late != nil {
		return late
	}
	if err != nil {
		return err
	}
	if deadline, ok := ctx.Deadline(); ok {
		defer time.AfterFunc(time.Until(deadline)/2, m.hurry).Stop()
	}
	if err := m.awaitUpdate(ctx, call, timeout > 0); err != nil {
		return err
	}
	m.unfollow(call) // later calls must not keep it waiting
	call.await(ctx, m.config.patience(), m.config.enoughWrites(m.NumMembers()))
	m.notifier.events.wait(ctx)
	return nil
}

// renewMeta asks the delegate and gossips the result. The call follows the writes until the context
// ends.
func (m *Memberlist) renewMeta(ctx context.Context, call *updateCall) error {
	if !m.step(func() { m.metas.asked++; call.number = m.metas.asked }) {
		return errShutDown
	}
	meta := m.currentMeta()
	err := checkMeta(meta)
	if err != nil {
		return err
	}
	if !m.step(func() {
		if !m.bridge.self.isActive() && m.bridge.core.NumActive() > 0 {
			err = errUpdateAfterLeave
			return
		}
		m.updating[call.writes] = true
		if call.told = m.bridge.self.told; call.number > m.metas.applied {
			m.metas.applied, call.told = call.number, m.bridge.setMeta(meta)
		}
	}) {
		return errShutDown
	}
	context.AfterFunc(ctx, func() { m.unfollow(call) })
	return err
}

// currentMeta returns the metadata of the delegate, or else that of the local node.
func (m *Memberlist) currentMeta() []byte {
	if d := m.config.Delegate; d != nil {
		return d.NodeMeta(MetaMaxSize)
	}
	meta, _ := m.bridge.self.local.load()
	return meta
}

func (m *Memberlist) unfollow(call *updateCall) { m.step(func() { delete(m.updating, call.writes) }) }

// awaitUpdate returns nil when the update was gossiped and one datagram with it was written, or
// none is needed.
func (m *Memberlist) awaitUpdate(ctx context.Context, call *updateCall, mayRepeat bool) error {
	if call.told != nil {
		if err := await(ctx, call.told); err != nil {
			return err
		}
	}
	for repeated := false; ; {
		var isOver, isReplaced bool
		m.step(func() {
			b := m.bridge
			isReplaced = call.number < m.metas.applied
			switch {
			case b.self.told != nil, !isClosed(call.settled()), isClosed(call.written):
			case !b.self.isActive(), b.core.NumActive() == 0, repeated && !mayRepeat:
				isOver = true
			default: // all its transmissions were spent in vain
				repeated = true
				b.announce()
			}
		})
		switch {
		case isClosed(call.written), !call.hasFailed.Load() && (isOver || isReplaced && ctx.Err() != nil):
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case isOver:
			return errUpdateNotWritten
		}
		select {
		case <-call.written:
		case <-ctx.Done():
		case <-time.After(m.config.patience() / 2):
		}
	}
}

// hurry sends our alive message to as many members as it has transmissions, unless the transport is
// the reason that any are left. Those that were spent count again, since their receivers may be
// drawn again.
func (m *Memberlist) hurry() {
	s := m.selectNodes()
	m.step(func() {
		self := &m.bridge.self
		if self.told == nil || m.isBehind() {
			return
		}
		for _, p := range m.bridge.draw(s, m.bridge.ownTransmissions(), swim.State.Active) {
			m.send(p.target, self.alive)
			if self.noteSent(); !m.config.gossips() {
				self.release() // in a small cluster transmissions are left, and no round would spend them
			}
		}
	})
}
