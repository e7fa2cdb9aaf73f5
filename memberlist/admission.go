package memberlist

import (
	"context"
	"errors"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

// maxAliveWait is how long an entry of a list waits for other calls of NotifyAlive. The limit also
// ends a Join that NotifyAlive itself has called.
const maxAliveWait = 10 * time.Second

var errAliveBusy = errors.New("timeout waiting for other calls of NotifyAlive")

// isWelcome asks the AliveDelegate, one call at a time. It returns an error if the context ends
// before its turn, or if that takes longer than a timeout that is not 0.
func (m *Memberlist) isWelcome(ctx context.Context, member *mlwire.Member, timeout time.Duration) (bool, error) {
	if m.config.Alive == nil {
		return true, nil
	}
	select {
	case m.aliveTurn <- struct{}{}:
		defer func() { <-m.aliveTurn }()
	case <-ctx.Done():
	case <-expiry(timeout):
		return false, errAliveBusy
	}
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	return !m.ignores(member, m.config.Alive.NotifyAlive(nodeOf(member))), nil
}

// admitEntries returns the entries of a list that may be merged. After an error it asks the
// AliveDelegate no more, and leaves out the entries that would need its consent.
func (m *Memberlist) admitEntries(entries []mlwire.Member) (admitted []*mlwire.Member, err error) {
	for i := range entries {
		e := &entries[i]
		if m.ignores(e, m.config.admit(e)) {
			continue
		}
		isAdmitted := NodeStateType(e.State) != StateAlive
		if !isAdmitted && err == nil {
			isAdmitted, err = m.isWelcome(m.ctx, e, maxAliveWait)
		}
		if isAdmitted {
			admitted = append(admitted, e)
		}
	}
	return admitted, err
}

// ignores logs the reason to ignore a member, and reports whether there is one.
func (m *Memberlist) ignores(member *mlwire.Member, reason error) bool {
	if reason != nil {
		m.log.printf("WARN", "Ignoring alive message for %.200q: %v", member.Name, reason)
	}
	return reason != nil
}
