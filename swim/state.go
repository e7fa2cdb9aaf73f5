package swim

import "slices"

// maxStateDigest is the highest digest of an owner's state.
const maxStateDigest = 1<<48 - 1

// sharedState carries the payloads with which the owners of two members compare what they share.
type sharedState[ID comparable] struct {
	handler StateHandler[ID] // nil if the owner shares nothing
	held    []heldState[ID]  // the oldest first
}

// heldState are payloads of our owner for a member that has not answered us yet. Its address may be
// false, so they wait until it has.
type heldState[ID any] struct {
	to    ID
	items [][]byte
}

// hold keeps payloads, perhaps in the place of the oldest ones.
func (s *sharedState[ID]) hold(to ID, items [][]byte) {
	if len(s.held) == maxIntroductions {
		s.held = slices.Delete(s.held, 0, 1)
	}
	s.held = append(s.held, heldState[ID]{to, items})
}

// release removes and returns the payloads for a member.
func (s *sharedState[ID]) release(to ID) (items [][]byte) {
	s.held = slices.DeleteFunc(s.held, func(h heldState[ID]) bool {
		if h.to == to {
			items = append(items, h.items...)
		}
		return h.to == to
	})
	return items
}

func (s *sharedState[ID]) check() error {
	return checkSize("held payloads", len(s.held), maxIntroductions)
}

// SendState sends a payload to the [StateHandler] of one member. If the member has never answered us,
// it is asked to, and the payload waits for that. Like any packet it may get lost.
//
// Errors: [ErrNoHandler], [ErrEmpty], [ErrTooBig] beyond [Core.MaxPayload], and [ErrNotConnected] if we
// or the member are not active.
func (c *Core[ID, Addr]) SendState(to ID, item []byte, rt Runtime[ID]) error {
	c.begin(rt)
	defer c.end()
	if c.state.handler == nil {
		return ErrNoHandler
	}
	if err := c.checkPayload(item); err != nil {
		return err
	}
	slot, active := c.members.activeSlot(to)
	if !active || c.self.phase != phaseActive {
		return ErrNotConnected
	}
	c.sendState(slot, [][]byte{slices.Clone(item)})
	return nil
}

// compareState asks a member for what differs between the states of our owners, if ours wants
// to.
func (c *Core[ID, Addr]) compareState(with uint32, digest uint64) {
	if c.state.handler == nil || c.self.phase != phaseActive {
		return
	}
	if item := c.state.handler.Compare(digest, c.MaxPayload()); item != nil {
		c.sendState(with, [][]byte{item})
	}
}

// handleState hands the owner what another one sent to it alone, and answers.
func (c *Core[ID, Addr]) handleState(sender uint32, items [][]byte) error {
	if c.state.handler == nil {
		return c.drop(DropNoHandler)
	}
	from := c.members.at(sender).id
	var answers [][]byte
	var first error
	for _, item := range items {
		more, err := c.state.handler.Exchange(item, from, c.MaxPayload())
		if err != nil && first == nil {
			c.stats.HandlerErrors++
			first = err
		}
		if answers == nil {
			answers = more
		} else if c.members.at(sender).isReached() { // else they are kept, so one answer is enough
			answers = append(answers, more...)
		}
	}
	c.sendState(sender, answers)
	return first
}

// sendHeldState sends what waited for a member, if that has answered now.
func (c *Core[ID, Addr]) sendHeldState(to uint32) {
	if c.self.phase == phaseActive && to != none && c.members.at(to).isReached() {
		c.sendState(to, c.state.release(c.members.at(to).id))
	}
}

// sendState sends items to one member, as many in a packet as fit.
func (c *Core[ID, Addr]) sendState(to uint32, items [][]byte) {
	if r := c.members.at(to); len(items) > 0 && !r.isReached() {
		c.state.hold(r.id, items)
		c.introduce(to, false)
		return
	}
	for len(items) > 0 {
		p := &c.out
		p.Reset()
		p.Header = Header[ID]{Dst: c.members.at(to).id, Message: MessageState}
		room := c.MaxPayload()
		for len(items) > 0 && (len(p.Payloads) == 0 || len(items[0]) <= room) {
			p.Payloads = append(p.Payloads, items[0])
			room -= len(items[0]) + payloadFrame
			items = items[1:]
		}
		if c.transmit(p, c.cfg.MaxPacket) != nil {
			return
		}
	}
}
