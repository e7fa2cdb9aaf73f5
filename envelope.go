package selkie

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"

	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/frame"
	"github.com/selkie-go/selkie/transport/sealed"
)

// The channels of an envelope.
const (
	channelProtocol uint8 = iota // packets of the protocol
	channelMessages              // a [message]
)

// An envelope protects payloads on their way. The loop calls it.
type envelope interface {
	// overhead returns the most bytes that wrap adds.
	overhead() int
	// wrap appends a payload in its envelope to dst.
	wrap(dst []byte, to ID, channel uint8, payload []byte) []byte
	// unwrap takes a payload out, in place.
	unwrap(datagram []byte, from netip.AddrPort) (unwrapped, error)
	// refused adds the number of refused datagrams to the counts, by reason.
	refused(counts map[string]uint64)
}

// An unwrapped is the content of a datagram.
type unwrapped struct {
	payload []byte // nil if there is nothing to handle
	channel uint8
	reply   []byte         // to be sent at once, if not nil
	to      netip.AddrPort // where the reply goes
}

// newEnvelope returns the envelope for a configuration.
func newEnvelope(cfg Config, l *loop, p *presence) (envelope, error) {
	switch {
	case cfg.Wire.Foreign():
		return plainEnvelope{}, nil
	case len(cfg.Keys) == 0:
		return &framedEnvelope{cluster: frame.ClusterOf(cfg.Cluster)}, nil
	}
	e := &sealedEnvelope{loop: l, presence: p}
	box, err := sealed.New(int64(l.clock()), sealed.Config[swim.Addr]{
		Cluster: cfg.Cluster,
		Keys:    cfg.Keys,
		Random:  random,
		Parties: parties,
		Self:    func() swim.Addr { return l.core.Self().ID.Addr() },
		Ours:    e.ours,
		Knows:   l.isKnown,
		// Forged sessions cannot fill a table of this size before their first cookies expire.
		MaxSessions: 1<<17 + 2*cmp.Or(cfg.Protocol.MaxMembers, 100_000),
	})
	if err != nil {
		return nil, fmt.Errorf("selkie: Config.Keys: %w", err)
	}
	e.box = box
	return e, nil
}

// plainEnvelope adds nothing, for the packets of other programs.
type plainEnvelope struct{}

func (plainEnvelope) overhead() int { return 0 }

func (plainEnvelope) wrap(dst []byte, _ ID, _ uint8, payload []byte) []byte {
	return append(dst, payload...)
}

func (plainEnvelope) unwrap(datagram []byte, _ netip.AddrPort) (unwrapped, error) {
	return unwrapped{payload: datagram}, nil
}

func (plainEnvelope) refused(map[string]uint64) {}

// framedEnvelope adds a checksum and the cluster. It protects against accidents.
type framedEnvelope struct {
	cluster frame.Cluster
	faults  [frame.NumFaults]uint64
}

func (f *framedEnvelope) overhead() int { return frame.Overhead }

func (f *framedEnvelope) wrap(dst []byte, _ ID, channel uint8, payload []byte) []byte {
	return frame.Append(dst, f.cluster, channel, payload)
}

func (f *framedEnvelope) unwrap(datagram []byte, _ netip.AddrPort) (unwrapped, error) {
	payload, channel, err := frame.Open(datagram, f.cluster)
	if err != nil {
		f.faults[err.(frame.Fault)]++
	}
	return unwrapped{payload: payload, channel: channel}, err
}

func (f *framedEnvelope) refused(counts map[string]uint64) {
	for i, count := range f.faults {
		counts[frame.Fault(i).String()] += count
	}
}

// sealedEnvelope encrypts. It protects against attackers without the key.
type sealedEnvelope struct {
	*loop
	presence *presence
	box      *sealed.Box[swim.Addr]
}

func party(id ID) sealed.Party[swim.Addr] {
	return sealed.Party[swim.Addr]{Addr: id.Addr(), Generation: id.Generation()}
}

// parties returns the sender and the receiver of a payload.
func parties(channel uint8, payload []byte) (from, to sealed.Party[swim.Addr], ok bool) {
	var src, dst ID
	switch channel {
	case channelProtocol:
		_, src, dst, ok = swim.Ends(payload)
	case channelMessages:
		var m message
		m, ok = readMessage(payload)
		src, dst = m.from, m.to
	}
	return party(src), party(dst), ok
}

// ours reports whether an address is ours, and whether a generation is one of this process.
// Generation 0 stands for any: a packet to a service or a published port does not name our address.
func (e *sealedEnvelope) ours(p sealed.Party[swim.Addr]) (addr, generation bool) {
	self := e.core.Self().ID
	addr = p.Addr == self.Addr()
	return addr || p.Generation == 0, addr && (p.Generation == self.Generation() || slices.Contains(e.presence.generations, p.Generation))
}

func (e *sealedEnvelope) overhead() int { return sealed.Overhead }

func (e *sealedEnvelope) wrap(dst []byte, to ID, channel uint8, payload []byte) []byte {
	return e.box.Seal(dst, int64(e.clock()), party(to), channel, payload)
}

func (e *sealedEnvelope) unwrap(datagram []byte, from netip.AddrPort) (unwrapped, error) {
	var source [18]byte
	ip := from.Addr().As16()
	copy(source[:], ip[:])
	binary.BigEndian.PutUint16(source[16:], from.Port())
	o, err := e.box.Open(int64(e.clock()), datagram, source[:])
	u := unwrapped{payload: o.Payload, channel: o.Channel, reply: o.Reply, to: from}
	if o.Resend {
		u.to = o.To.Addr.AddrPort()
	}
	return u, err
}

func (e *sealedEnvelope) refused(counts map[string]uint64) {
	for i, count := range e.box.Stats().Refused {
		counts[sealed.Fault(i).String()] += count
	}
}
