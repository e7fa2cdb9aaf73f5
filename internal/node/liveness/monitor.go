package liveness

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// A Config configures a monitor.
type Config struct {
	Loop     *loop.Loop // The loop must already have its core.
	Client   *peer.Client
	Features *peer.Features
	Refuser  link.Refuser // Refuser is nil if the transport cannot tell whether a datagram is refused.
	// StreamFailed is called on the loop with an alive member to which no stream opens.
	StreamFailed func(swim.ID)
}

// A Monitor gives the core the evidence about other members that needs streams or extra sockets.
type Monitor struct {
	loop       *loop.Loop
	client     *peer.Client
	prober     streamProber
	introducer introducer
	stopwatch  stopwatch
	late       lateProbes
	ports      portChecker
	suspects   portQueue
	watcher    streamWatcher

	hasDatagram, hasStreamPacket bool // These say whether a datagram, or a packet over a stream, has ever arrived.
}

// NewMonitor returns a monitor that holds no stream yet.
func NewMonitor(cfg Config) *Monitor {
	l, client := cfg.Loop, cfg.Client
	core, out := l.Core(), l.Outbox()
	protocol := core.Config()
	return &Monitor{
		loop:       l,
		client:     client,
		prober:     streamProber{env: l.Env, core: core, receive: l.Receive, streams: client.Streams()},
		introducer: introducer{isUnreached: func(id swim.ID) bool { return l.IsActive(id) && !core.Reached(id) }},
		stopwatch:  stopwatch{trips: client.RoundTrips()},
		ports: portChecker{
			env: l.Env, period: protocol.Period, roundTrip: protocol.RoundTrip, datagram: client.IntroductionDatagram,
			budget: client.Budget(), isReached: core.Reached, refuser: cfg.Refuser, streams: client.Streams(), isForeign: l.Wire().Foreign(),
			handle: func(to swim.ID, result swim.Dialled) { core.HandleDial(to, result, out) },
		},
		watcher: streamWatcher{
			env: l.Env, core: core, requests: client, receive: l.Receive, features: cfg.Features, failed: cfg.StreamFailed,
			due:    loop.Never,
			handle: func(with swim.ID, event swim.StreamEvent) { core.HandleStream(with, event, out) },
		},
	}
}

// FollowProbe tracks the current probe after a timer event. sent holds the packets that the core
// sent for that event. If the probe reaches its indirect stage, its ping is also sent over a
// stream.
func (m *Monitor) FollowProbe(timer swim.TimerKind, sent []swim.Datagram[swim.ID]) {
	target, isOpen := m.loop.Core().Probing()
	if timer == swim.TimerProbe {
		m.late.follow(m.loop.Core().Stats())
	}
	if timer == swim.TimerIndirect && isOpen {
		m.late.isLate = true
	}
	if !isOpen || !m.client.HasSecondWay() {
		return
	}
	switch timer {
	case swim.TimerProbe:
		m.prober.started(sent)
	case swim.TimerIndirect:
		m.prober.tryStream(target)
		m.stopwatch.cancel(target)
	}
}

// WhyProbesAreLate returns a problem description if nearly all probes are answered late, and
// otherwise "".
func (m *Monitor) WhyProbesAreLate() string {
	if !m.late.areUsual || m.loop.Core().NumActive() == 0 {
		return ""
	}
	return fmt.Sprintf("nearly all probes are answered later than the expected round trip of %v, which multiplies the traffic: "+
		"unless the network is overloaded, choose a slower profile or a longer round trip on all members", m.loop.Core().Config().RoundTrip)
}

// NoteFailedProbe records the paths that a failed probe has tried.
func (m *Monitor) NoteFailedProbe(note swim.Notification[swim.ID]) { m.prober.fail(note, time.Now()) }

// FailedProbe returns our latest failed probe of an incarnation of a member, or the zero value.
func (m *Monitor) FailedProbe(id swim.ID, incarnation uint64) FailedProbe {
	return m.prober.failed.of(id, incarnation)
}

// CheckPort tests whether a member's process is gone, and tells the core. The test of a suspect may
// have to wait for its turn.
func (m *Monitor) CheckPort(to swim.ID) {
	switch {
	case !m.isSuspect(to):
		m.ports.dial(to)
	case m.suspects.add(to):
		m.checkSuspects(m.loop.Clock())
	default:
		m.ports.dropped++
	}
}

func (m *Monitor) checkSuspects(now swim.Instant) {
	for _, id := range m.suspects.take(now, m.loop.Core().NumActive(), m.isSuspect) {
		m.ports.dial(id)
	}
}

func (m *Monitor) isSuspect(id swim.ID) bool {
	known, _ := m.loop.Core().Member(id.Addr())
	return known.ID == id && known.State == swim.Suspect
}

// UpdateStreams opens the idle stream that the core asks for, and ends those that are no longer
// needed.
func (m *Monitor) UpdateStreams() { m.watcher.follow() }

// ServeStream keeps the idle stream of another member until it ends.
func (m *Monitor) ServeStream(s *link.Stream, first link.Message) { m.watcher.serve(s, first) }

// HoldsStreams reports whether an idle stream of ours and one of another member are open.
func (m *Monitor) HoldsStreams() bool { return m.watcher.hasOpen(true) && m.watcher.hasOpen(false) }

// AwaitGoodbyes waits until the final messages queued on idle streams have been written, or the
// context ends.
func (m *Monitor) AwaitGoodbyes(ctx context.Context) { m.watcher.awaitGoodbyes(ctx) }

// NoteDatagram notes that a valid datagram has arrived. packet is zero if the datagram carried a
// [link.Message].
func (m *Monitor) NoteDatagram(packet link.Packet) {
	m.hasDatagram = true
	for _, answer := range []swim.Message{swim.MessageAck, swim.MessageFeed} {
		if packet.Is(answer) {
			m.stopwatch.received(packet.From, answer)
		}
	}
}

// NoteStreamPacket notes that a packet of the protocol has arrived over a stream.
func (m *Monitor) NoteStreamPacket() { m.hasStreamPacket = true }

// OnlyStreamsArrive reports whether members have answered over streams, while no datagram has ever
// arrived. That is the mark of a firewall. A node that is merely slow or loses packets gets some
// datagrams.
func (m *Monitor) OnlyStreamsArrive() bool {
	return m.hasStreamPacket && !m.hasDatagram && m.client.HasSecondWay()
}

// DivertQuestion sends an outgoing packet over a stream if it asks a member for its list or
// compares it, and only streams arrive. It reports whether it did. The datagram must not be sent as
// well, because its lost answer would use up the member's rate limit (rule 9.4).
func (m *Monitor) DivertQuestion(to swim.ID, packet []byte) bool {
	if !m.OnlyStreamsArrive() || !m.loop.Core().Reached(to) {
		return false
	}
	if header := link.ReadPacket(packet); !header.Is(swim.MessageAnnounce) && !header.Is(swim.MessageSync) {
		return false
	}
	m.sendPacket(to, slices.Clone(packet), "member list asked for over a stream")
	return true
}

// NoteSent times an outgoing packet if it is a ping or an introduction, and remembers the latter. A
// member answers one announce in half a period (rule 9.4), and is a suspect after a whole one, so
// the repetition is due in between, unless the answer is not late by then.
func (m *Monitor) NoteSent(to swim.ID, packet []byte) {
	switch header := link.ReadPacket(packet); {
	case header.Is(swim.MessagePing):
		m.stopwatch.sent(to, swim.MessageAck)
	case m.introducer.isIntroduction(to, header):
		m.stopwatch.sent(to, swim.MessageFeed)
		if m.client.HasSecondWay() {
			wait := max(m.loop.Core().Config().Period/5*3, m.client.RoundTrips().RetryAfter(to))
			m.introducer.sent(to, packet, m.loop.Clock().Add(wait))
		}
	}
}

// Due returns when to call Run.
func (m *Monitor) Due() swim.Instant { return min(m.introducer.due(), m.suspects.due(), m.watcher.due) }

// Run repeats the unanswered introductions over streams. Each gets a single connection, because
// others may have made the address up. A busy node that receives datagrams repeats none: its
// answers are merely late. Run also begins the port tests that have waited.
func (m *Monitor) Run() {
	if m.Due() == loop.Never {
		return
	}
	now := m.loop.Clock()
	m.checkSuspects(now)
	for _, w := range m.introducer.take(now) {
		if !m.hasDatagram || m.client.Budget().IsCalm() {
			m.sendPacket(w.to, w.packet, "introduction repeated over a stream")
		}
	}
}

// sendPacket sends a packet of the protocol over a single connection, hands the answers to the
// core, and logs the outcome.
func (m *Monitor) sendPacket(to swim.ID, packet []byte, logged string) {
	question := link.Question{Head: link.AppendMessage(nil, link.KindPacket, m.loop.Core().Self().ID, to), Payload: packet}
	timeout := max(m.loop.Core().Config().Period, m.client.RoundTrips().StreamTime(to))
	m.stopwatch.cancel(to)
	m.loop.Go(func() {
		err := exchangePacket(m.loop.Env, m.client.Streams().AskOnce, to, question, timeout, m.loop.Receive)
		m.loop.Log().Debug(logged, "member", to.Addr(), "error", err)
	})
}

// Stats are the counters of a monitor. The public type Stats explains them.
type Stats struct {
	StreamProbes, StreamAcks          uint64
	Dials, DialsRefused, DialsDropped uint64
}

// Stats returns the counters.
func (m *Monitor) Stats() Stats {
	return Stats{m.prober.count, m.prober.acks, m.ports.count, m.ports.refused, m.ports.dropped}
}
