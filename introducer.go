package selkie

import (
	"context"
	"slices"

	"github.com/selkie-go/selkie/internal/link"
	"github.com/selkie-go/selkie/swim"
)

// An introducer decides which introductions (rule 3.11) are repeated over a stream. Without that, a
// node whose datagrams are blocked would accuse every member that it has only heard of. The loop owns it.
type introducer struct {
	isUnreached func(ID) bool         // an active member has never answered us
	waiting     []waitingIntroduction // the oldest first
}

type waitingIntroduction struct {
	to     ID
	packet []byte
	due    swim.Instant
}

// maxWaitingIntroductions is more than a core leaves unanswered at a time.
const maxWaitingIntroductions = 16

// sent remembers an outgoing packet until it is due, if it is an introduction.
func (i *introducer) sent(to ID, packet []byte, due swim.Instant) {
	if !link.ReadPacket(packet).Is(swim.MessageAnnounce) || !i.isUnreached(to) {
		return
	}
	i.waiting = slices.DeleteFunc(i.waiting, func(w waitingIntroduction) bool { return !i.isUnreached(w.to) })
	if len(i.waiting) < maxWaitingIntroductions {
		i.waiting = append(i.waiting, waitingIntroduction{to, slices.Clone(packet), due})
	}
}

func (i *introducer) due() swim.Instant {
	if len(i.waiting) == 0 {
		return never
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

// noteIntroduction passes an outgoing packet to the introducer. A member answers one announce in half a
// period (rule 9.4), and is a suspect after a whole one, so the repetition is due in between.
func (n *Node) noteIntroduction(to ID, packet []byte) {
	if !n.core.Reached(to) {
		n.introducer.sent(to, packet, n.clock().Add(n.core.Config().Period/5*3))
	}
}

// introduceByStream repeats the unanswered introductions. Each gets a single connection, because others
// may have made the address up.
func (n *Node) introduceByStream() {
	for _, w := range n.introducer.take(n.clock()) {
		question := link.Question{Head: link.AppendMessage(nil, link.KindPacket, n.core.Self().ID, w.to), Payload: w.packet}
		ctx, cancel := context.WithTimeout(n.ctx, n.core.Config().Period)
		n.workers.Go(func() {
			defer cancel()
			err := n.streams.AskOnce(ctx, w.to, question, func(m link.Message) error {
				if m.Kind != link.KindPacket {
					return link.ErrMessage
				}
				return n.do(func() { n.receive(link.ReadPacket(m.Body)) })
			})
			n.log.Debug("introduction repeated over a stream", "member", w.to.Addr(), "error", err)
		})
	}
}
