package liveness

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// A streamProber has the ping of the running probe. If its datagrams are not answered, it sends the
// same ping over a stream. The core handles the ack as any other.
type streamProber struct {
	env     *loop.Env
	core    loop.Records
	receive func(link.Packet)
	streams *link.Streams // Streams is nil if the transport has no streams.

	to      swim.ID // to is the target of the ping, or zero once the ping was sent over a stream.
	ping    []byte
	running bool // over a stream

	streamed swim.ID // streamed is the target of the running probe, if it was tried over a stream.
	failed   failedProbes

	count, acks uint64
}

// started remembers the ping among the packets with which the core has started a probe.
func (p *streamProber) started(packets []swim.Datagram[swim.ID]) {
	for _, packet := range packets {
		if link.ReadPacket(packet.Data).Is(swim.MessagePing) {
			p.to = packet.To
			p.ping = append(p.ping[:0], packet.Data...)
		}
	}
}

// begin returns the member to probe over a stream, if any. unanswered is the target of the core's
// current probe.
func (p *streamProber) begin(unanswered swim.ID) (to swim.ID, ok bool) {
	if p.to == (swim.ID{}) || p.to != unanswered || p.running {
		return swim.ID{}, false
	}
	to = p.to
	p.to = swim.ID{}
	p.running = true
	p.streamed = to
	p.count++
	return to, true
}

// fail notes that the running probe has failed.
func (p *streamProber) fail(note swim.Notification[swim.ID], now time.Time) {
	p.failed.add(note.Member.ID, uint64(note.Member.Incarnation), FailedProbe{now, int(note.Helpers), int(note.Nacks), p.streamed == note.Member.ID})
	p.streamed = swim.ID{}
}

// tryStream sends the ping of the running probe over a stream. The loop calls it when
// other members are asked to probe, too.
func (p *streamProber) tryStream(unanswered swim.ID) {
	to, ok := p.begin(unanswered)
	if !ok {
		return
	}
	question := link.Question{Head: append(link.AppendMessage(nil, link.KindPacket, p.core.Self().ID, to), p.ping...)}
	timeout := p.core.Config().Period
	ask := p.streams.Ask
	if !p.core.Reached(to) {
		ask = p.streams.AskOnce // Other members may have made the address up, so it gets only one connection.
	}
	p.env.Go(func() {
		err := exchangePacket(p.env, ask, to, question, timeout, func(packet link.Packet) {
			if packet.Is(swim.MessageAck) {
				p.acks++
			}
			p.receive(packet)
		})
		p.env.DoIfOpen(func() { p.running = false })
		if err == nil {
			p.env.Log().Debug("only a stream reaches a member", "member", to.Addr())
		}
	})
}

// A FailedProbe says over which paths a member was probed without an answer. It has the fields of
// the public type.
type FailedProbe struct {
	Time    time.Time
	Helpers int
	Nacks   int
	Stream  bool
}

// failedProbes are the latest failed probes, the oldest first. The loop owns them.
type failedProbes []probeOfRecord

type probeOfRecord struct {
	id          swim.ID
	incarnation uint64
	probe       FailedProbe
}

const maxFailedProbes = 32

func (f *failedProbes) add(id swim.ID, incarnation uint64, p FailedProbe) {
	*f = append((*f)[max(0, len(*f)-maxFailedProbes+1):], probeOfRecord{id, incarnation, p})
}

// of returns the latest failed probe that a member has not refuted.
func (f *failedProbes) of(id swim.ID, incarnation uint64) FailedProbe {
	for _, p := range slices.Backward(*f) {
		if p.id == id && p.incarnation == incarnation {
			return p.probe
		}
	}
	return FailedProbe{}
}
