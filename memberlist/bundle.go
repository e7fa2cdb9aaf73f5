package memberlist

import (
	"sync"

	"github.com/selkie-go/selkie/mlwire"
)

// A bundle is a datagram of gossip that waits for its turn. The core gossips at its own pace,
// however slow the transport is. So later gossip for the same member is added to the bundle, and
// news never waits behind many datagrams that repeat each other.
type bundle struct {
	compound mlwire.Compound
	has      map[string]bool // its messages
	waiters  []func(error)
}

// add adds the messages that are new until one does not fit, and returns the rest.
func (b *bundle) add(messages [][]byte) [][]byte {
	for i, m := range messages {
		if !b.has[string(m)] && !b.compound.Add(m) {
			return messages[i:]
		}
		b.has[string(m)] = true
	}
	return nil
}

// done reports the result of the write to all that sent a part of the bundle.
func (b *bundle) done(err error) {
	for _, done := range b.waiters {
		done(err)
	}
}

// bundles has the latest bundle for each member, while that takes more. The zero value is ready.
type bundles struct {
	mu   sync.Mutex
	open map[target]*bundle
}

// add adds the messages of one datagram. It returns a new bundle that needs a turn, or nil.
func (bs *bundles) add(to target, room int, messages [][]byte, done func(error)) *bundle {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if b := bs.open[to]; b != nil {
		if messages = b.add(messages); len(messages) == 0 {
			b.waiters = append(b.waiters, done)
			return nil
		}
	}
	b := &bundle{mlwire.Compound{Room: room}, map[string]bool{}, []func(error){done}}
	b.add(messages)
	if bs.open == nil {
		bs.open = map[target]*bundle{}
	}
	bs.open[to] = b
	return b
}

// close returns the content of a bundle, which takes no more.
func (bs *bundles) close(to target, b *bundle) []byte {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if bs.open[to] == b {
		delete(bs.open, to)
	}
	return b.compound.Append(nil)
}
