package liveness

import (
	"slices"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// An introducer decides which introductions (rule 3.11) are repeated over a stream. Without that, a
// node whose datagrams are blocked would accuse every member that it has only heard of. The loop
// owns it.
type introducer struct {
	isUnreached func(swim.ID) bool    // isUnreached reports whether an active member has never answered us.
	waiting     []waitingIntroduction // The oldest entry comes first.
}

type waitingIntroduction struct {
	to     swim.ID
	packet []byte
	due    swim.Instant
}

// maxWaitingIntroductions exceeds the number of unanswered introductions that the protocol core can
// have at once.
const maxWaitingIntroductions = 16

func (i *introducer) isIntroduction(to swim.ID, packet link.Packet) bool {
	return packet.Is(swim.MessageAnnounce) && i.isUnreached(to)
}

func (i *introducer) sent(to swim.ID, packet []byte, due swim.Instant) {
	i.waiting = slices.DeleteFunc(i.waiting, func(w waitingIntroduction) bool { return !i.isUnreached(w.to) })
	if len(i.waiting) < maxWaitingIntroductions {
		i.waiting = append(i.waiting, waitingIntroduction{to, slices.Clone(packet), due})
	}
}

func (i *introducer) due() swim.Instant {
	if len(i.waiting) == 0 {
		return loop.Never
	}
	return i.waiting[0].due
}

// take returns the introductions that are due and still have no answer.
func (i *introducer) take(now swim.Instant) (unanswered []waitingIntroduction) {
	for i.due() <= now {
		if w := i.waiting[0]; i.isUnreached(w.to) {
			unanswered = append(unanswered, w)
		}
		i.waiting = slices.Delete(i.waiting, 0, 1)
	}
	return unanswered
}
