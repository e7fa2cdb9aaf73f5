package selkie

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// handleMessage handles a message that came in a datagram. The loop calls it.
func (n *Node) handleMessage(payload []byte) error {
	m, ok := readMessage(payload)
	if !ok {
		return errMessage
	}
	switch m.kind {
	case messagePing:
		number, _, err := n.openRequest(m)
		if err != nil {
			return err
		}
		n.requests.send(messagePong, m.from, binary.BigEndian.AppendUint64(nil, number))
		return nil
	case messagePayload, messageQuestion, messageAgain:
		outcome, err := n.deliver(m, n.requests.room())
		if outcome != nil {
			n.requests.send(messageDone, m.from, outcome)
		}
		return err
	case messageWho:
		return n.answerWho(m)
	case messagePong, messageDone:
		n.requests.pending.answered(m)
		return nil
	}
	return errMessage
}

// openRequest parses a request, and passes its introduction to the core. The error is ErrNotMember if
// the sender is not an active member after that, or if the request is for another generation of ours.
// The loop calls it.
func (n *Node) openRequest(m message) (number uint64, rest []byte, err error) {
	number, introduction, rest, ok := readRequest(m.body)
	if !ok {
		return 0, nil, errMessage
	}
	if m.to != n.core.Self().ID || !n.isActive(m.from) || n.arrivals.holds(m.from.Addr()) {
		if _, from, to, ok := swim.Ends(introduction); !ok || from != m.from || to != m.to {
			return 0, nil, errMessage
		}
		n.ignore(n.handlePacket(introduction, netip.AddrPort{}))
	}
	if m.to != n.core.Self().ID || !n.isActive(m.from) {
		return number, rest, ErrNotMember
	}
	return number, rest, nil
}

// deliver hands a message to the owner, and returns the body of the answer for which there is room,
// if there is one yet. The loop calls it.
func (n *Node) deliver(m message, room int) (answer []byte, err error) {
	number, rest, err := n.openRequest(m)
	if self := n.core.Self().ID; errors.Is(err, ErrNotMember) && m.to != self && m.to.Addr() == self.Addr() {
		return appendOutcome(number, outcomeGone, nil, room), nil
	}
	if err != nil {
		return nil, err
	}
	if n.arrivals.holds(m.from.Addr()) {
		return appendOutcome(number, outcomeLater, nil, room), nil
	}
	if len(n.arrivals.ready) > 0 {
		n.publish() // the owner is about to get a message, perhaps from a new member
	}
	return n.deliveries.accept(m.kind, m.from, number, rest, room)
}

// answerWho answers which member is at our address. The loop calls it.
func (n *Node) answerWho(m message) error {
	self := n.core.Self()
	switch {
	case len(m.body) != 8 || !self.State.Active():
		return errMessage
	case m.from == self.ID: // we asked an address that leads to ourselves
		n.requests.pending.answered(m)
	default:
		n.requests.send(messagePong, m.from, m.body)
	}
	return nil
}

// serveStream answers the message of a stream that was accepted.
func (n *Node) serveStream(conn net.Conn) error {
	s, m, err := n.streams.receive(conn)
	if stranger, ok := errors.AsType[*strangerError](err); ok {
		_ = n.do(func() { n.refuseStream(conn.RemoteAddr(), stranger) }) // the node may be closed by now
	}
	if err != nil {
		return err
	}
	var a answer
	if err := n.try(func() error { return n.handleStreamMessage(m, &a) }); err != nil {
		return err
	}
	return a.write(s, m.from)
}

// refuseStream notes that a stream was refused because of the credentials of its dialler. The
// loop calls it.
func (n *Node) refuseStream(from net.Addr, e *strangerError) {
	at, err := netip.ParseAddrPort(from.String())
	if err != nil {
		return // a transport with addresses of its own
	}
	at = netip.AddrPortFrom(at.Addr().Unmap(), 0)
	why := otherVersion
	if !e.otherVersion {
		why = n.credentials.compare(e.cluster, e.key)
	}
	n.diagnosis.refusals.add(at, why, e.key)
}

// handleStreamMessage handles a message that came over a stream. The loop calls it.
func (n *Node) handleStreamMessage(m message, a *answer) (err error) {
	a.self = n.core.Self().ID
	switch m.kind {
	case messagePacket:
		a.packets = n.answerPacket(m)
		return nil
	case messagePayload, messageQuestion, messageAgain:
		a.done, err = n.deliver(m, anyRoom)
		return err
	case messageWho:
		if !n.core.Self().State.Active() {
			err = ErrNotMember
		}
		return err
	case messageEntries:
		if m.to != a.self || !n.isActive(m.from) {
			return ErrNotMember
		}
		a.entries, err = n.shared.answer(m.body)
		return err
	}
	return errMessage
}

// answerPacket handles a packet of the protocol from a stream. It returns the packets that the
// core answers its sender.
func (n *Node) answerPacket(m message) (answers [][]byte) {
	if _, from, _, ok := swim.Ends(m.body); !ok || from != m.from {
		n.ignore(errMessage)
		return nil
	}
	sent := len(n.out.Packets)
	n.ignore(n.handlePacket(m.body, netip.AddrPort{}))
	for _, p := range n.out.Packets[sent:] {
		if p.To.Addr() == m.from.Addr() {
			answers = append(answers, slices.Clone(p.Data))
		}
	}
	return answers
}

// An answer is what goes back over a stream. It is written beside the loop.
type answer struct {
	self    ID
	packets [][]byte
	entries [][]byte // of the store
	done    []byte   // body of the last message
}

func (a *answer) write(s *stream, to ID) error {
	for _, packet := range a.packets {
		if err := s.write(append(appendMessage(nil, messagePacket, a.self, to), packet...), false); err != nil {
			return err
		}
	}
	for _, part := range a.entries {
		if err := s.write(append(appendMessage(nil, messageEntries, a.self, to), part...), false); err != nil {
			return err
		}
	}
	return s.write(append(appendMessage(nil, messageDone, a.self, to), a.done...), true)
}
