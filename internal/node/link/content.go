package link

import "github.com/selkie-go/selkie/swim"

// A Packet is a SWIM protocol packet, together with the header fields that the node needs.
type Packet struct {
	Data     []byte
	From, To swim.ID // From and To are zero if the header is unreadable or in another program's format.
	kind     swim.Message
}

// Is reports whether the packet has a readable header and the given message type.
func (p Packet) Is(kind swim.Message) bool { return p.From != swim.ID{} && p.kind == kind }

// ReadPacket reads the header of a packet.
func ReadPacket(data []byte) Packet {
	kind, from, to, ok := swim.Ends(data)
	if !ok {
		return Packet{Data: data}
	}
	return Packet{data, from, to, kind}
}

// A Content is the payload of a datagram, decoded as a packet or a message depending on its
// channel.
type Content struct {
	Packet  Packet  // Packet.Data is nil unless the channel is ChannelProtocol.
	Message Message // Message.Kind is 0 unless the channel is ChannelMessages and the message is readable.
}

// readContent returns a payload with its sender and receiver, or false if these cannot be read.
func readContent(channel uint8, payload []byte) (c Content, from, to swim.ID, ok bool) {
	switch channel {
	case ChannelProtocol:
		c.Packet = ReadPacket(payload)
		return c, c.Packet.From, c.Packet.To, c.Packet.From != swim.ID{}
	case ChannelMessages:
		if m, ok := ReadMessage(payload); ok {
			return Content{Message: m}, m.From, m.To, true
		}
	}
	return c, from, to, false
}
