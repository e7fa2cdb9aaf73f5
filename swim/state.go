package swim

import "slices"

// maxStateDigest is the highest digest of an owner's state.
const maxStateDigest = 1<<48 - 1

// sharedState carries the payloads with which the owners of two members compare what they share.
type sharedState[ID Identity[ID, Addr], Addr comparable] struct {
	*env[ID]
	members       *members[ID, Addr]
	self          *self[ID, Addr]
	sender        *sender[ID, Addr]
	introductions *introductions[ID, Addr]

	handler StateHandler[ID] // nil if the owner shares nothing
	held    []heldState[ID]  // the oldest first
}

// heldState are payloads of our owner for a member that has not answered us yet. Its address may be
// false, so they wait until it has.
type heldState[ID any] struct {
	to    ID
	items [][]byte
}

// sendOne sends a payload of our owner, see [Core.SendState].
func (s *sharedState[ID, Addr]) sendOne(to ID, item []byte) error {
	if s.handler == nil {
		return ErrNoHandler
	}
	if err := s.checkPayload(item); err != nil {
		return err
	}
	slot, active := s.members.activeSlot(to)
	if !active || !s.self.isActive() {
		return ErrNotConnected
	}
	s.send(slot, [][]byte{slices.Clone(item)})
	return nil
}

// compare asks a member for what differs between the states of our owners, if ours wants
// to. Rule 8.8.
func (s *sharedState[ID, Addr]) compare(with uint32, digest uint64) {
	if s.handler == nil || !s.self.isActive() {
		return
	}
	if item := s.handler.Compare(digest, s.maxPayload()); item != nil {
		s.send(with, [][]byte{item})
	}
}

// handle hands the owner what another one sent to it alone, and answers.
func (s *sharedState[ID, Addr]) handle(sender uint32, items [][]byte) error {
	if s.handler == nil {
		return s.drop(DropNoHandler)
	}
	from := s.members.at(sender).id
	var answers [][]byte
	var first error
	for _, item := range items {
		more, err := s.handler.Exchange(item, from, s.maxPayload())
		if err != nil && first == nil {
			s.stats.HandlerErrors++
			first = err
		}
		if answers == nil {
			answers = more
		} else if s.members.at(sender).isReached() { // answers to an unreached member are held, so one is enough
			answers = append(answers, more...)
		}
	}
	s.send(sender, answers)
	return first
}

// send sends items to one member, as many in a packet as fit.
func (s *sharedState[ID, Addr]) send(to uint32, items [][]byte) {
	if r := s.members.at(to); len(items) > 0 && !r.isReached() {
		s.hold(r.id, items)
		s.introductions.introduce(to, false)
		return
	}
	for len(items) > 0 {
		p := s.sender.newPacket(&Header[ID]{Dst: s.members.at(to).id, Message: MessageState})
		room := s.maxPayload()
		for len(items) > 0 && (len(p.Payloads) == 0 || len(items[0]) <= room) {
			p.Payloads = append(p.Payloads, items[0])
			room -= len(items[0]) + payloadFrame
			items = items[1:]
		}
		if s.sender.transmit(p, s.cfg.MaxPacket) != nil {
			return
		}
	}
}

// hold keeps payloads, perhaps in the place of the oldest ones.
func (s *sharedState[ID, Addr]) hold(to ID, items [][]byte) {
	if len(s.held) == maxIntroductions {
		s.held = slices.Delete(s.held, 0, 1)
	}
	s.held = append(s.held, heldState[ID]{to, items})
}

func (s *sharedState[ID, Addr]) holdsAny() bool { return len(s.held) > 0 }

// sendHeld sends what waited for a member, if that has answered now.
func (s *sharedState[ID, Addr]) sendHeld(to uint32) {
	if s.self.isActive() && to != none && s.members.at(to).isReached() {
		s.send(to, s.release(s.members.at(to).id))
	}
}

// release removes and returns the payloads for a member.
func (s *sharedState[ID, Addr]) release(to ID) (items [][]byte) {
	s.held = slices.DeleteFunc(s.held, func(h heldState[ID]) bool {
		if h.to == to {
			items = append(items, h.items...)
		}
		return h.to == to
	})
	return items
}

func (s *sharedState[ID, Addr]) check() error {
	return checkSize("held payloads", len(s.held), maxIntroductions)
}
