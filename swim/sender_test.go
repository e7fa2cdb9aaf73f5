package swim

import "testing"

func TestHeaderShrinksUntilItFits(t *testing.T) {
	g := newRig(t, "b")
	ack := Header[who]{Dst: who{"b", 1}, Message: MessageAck}
	g.sender.send(0, ack, g.cfg.MaxPacket, headerOnly)
	least := len(g.sender.data)
	g.self.setMetadata(1)
	g.sender.shared = &stated{}
	equal(t, "without digests and metadata", g.sender.send(0, ack, least, headerOnly), nil)
	equal[error](t, "with less room", g.sender.send(0, ack, least-1, headerOnly), DropTooLarge)
}

func TestMemberStaysBehindUntilItGetsItsOwnRecord(t *testing.T) {
	g := newRig(t, "b", "c")
	g.record("b").flags |= isBehind
	g.newRelays().sendNack(who{"b", 1}, who{"c", 1}, 1, true)
	equal(t, "flag", g.record("b").flags&isBehind, isBehind)
}

func TestAnswerWithFullRoomCarriesUpdates(t *testing.T) {
	g := newRig(t)
	g.merge(origin{spread: true}, "n alive 0")
	g.sender.send(0, Header[who]{Dst: who{"n", 1}, Message: MessageAck}, g.cfg.MaxPacket, withUpdates)
	equal(t, "sent", g.sent(), "n ack #0 [n alive 0]")
}

func TestEveryPacketSpreadsTheHeader(t *testing.T) {
	g := newRig(t, "b")
	g.self.spreadHeader()
	g.sender.send(0, Header[who]{Dst: who{"b", 1}, Message: MessageAck}, g.cfg.MaxPacket, headerOnly)
	equal(t, "headers left", g.self.pendingHeaders, g.members.size().transmissions-1)
}

func TestHeaderThatFitsKeepsTheMetadata(t *testing.T) {
	g := newRig(t, "b")
	g.self.setMetadata(1)
	p := Packet[who]{Header: Header[who]{Dst: who{"b", 1}, Message: MessageAck}}
	equal(t, "error", g.sender.transmit(&p, g.cfg.MaxPacket), nil)
	equal(t, "metadata", p.Header.SrcMetadata, 1)
}
