package pathcheck

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// evidence collects the ordinary traffic that proves the same paths as a check does. In a large
// cluster it arrives within moments of a join, which spares a mass join most of its connections.
type evidence struct {
	core         contactRecords
	holdsStreams func() bool

	hasAnswer bool      // One of our datagrams was answered.
	strangers []swim.ID // These members have introduced themselves although we had sent them nothing.
	isAwaited bool      // A check has already waited for evidenceTime.
}

type contactRecords interface {
	loop.Records
	NumActive() int
	Unanswered(swim.ID) bool
}

const (
	// minMembers is the smallest cluster in which ordinary traffic can replace a check.
	minMembers = 64
	// minStrangers is how many introductions are needed. A firewall that tracks connections lets in
	// the occasional one that crosses a packet of ours.
	minStrangers = 4
	// evidenceTime is how long a check waits for missing evidence. Held streams only begin to open
	// when the node is calm.
	evidenceTime = 2 * time.Second
)

// note takes a packet that has arrived in a datagram, before the core handles it.
func (e *evidence) note(packet link.Packet) {
	switch from := packet.From; {
	case e.hasDatagrams() || packet.To != e.core.Self().ID:
		return
	case packet.Is(swim.MessageAck) || packet.Is(swim.MessageFeed):
		e.hasAnswer = true
	case len(e.strangers) < minStrangers && packet.Is(swim.MessageAnnounce) &&
		!e.core.Reached(from) && !e.core.Unanswered(from) && !slices.Contains(e.strangers, from):
		e.strangers = append(e.strangers, from)
	}
}

func (e *evidence) hasDatagrams() bool { return e.hasAnswer && len(e.strangers) == minStrangers }

// isComplete reports whether datagrams and streams are known to work in both directions, in a large
// cluster.
func (e *evidence) isComplete() bool {
	return e.core.NumActive() >= minMembers && e.hasDatagrams() && e.holdsStreams()
}

// await reports whether a check should wait for evidenceTime. It does so only once.
func (e *evidence) await() bool {
	if e.isAwaited || e.core.NumActive() < minMembers {
		return false
	}
	e.isAwaited = true
	return true
}
