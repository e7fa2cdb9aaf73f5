package liveness

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// A streamWatcher keeps an idle stream to the next member on the ring, so that a crash shows at
// once, and accepts such streams from other members (rule 11.1). The loop owns it.
type streamWatcher struct {
	env      *loop.Env
	core     holdRecords
	requests *peer.Client
	receive  func(link.Packet)
	features *peer.Features
	handle   func(swim.ID, swim.StreamEvent)
	failed   func(swim.ID) // failed is called with a member to which no stream opens.

	ours    *heldStream // ours is the stream to the member that the core has chosen, or nil.
	open    []*heldStream
	opening int          // opening counts our streams that are being dialled, even if no longer wanted.
	turn    swim.Instant // turn is the earliest time for our next stream if the node is busy.
	due     swim.Instant // due is when to open a stream that waits for its turn.

	goodbyes []<-chan struct{} // Each channel is closed when the last message of a stream is written.
}

type holdRecords interface {
	loop.Records
	Held() (swim.ID, bool)
	NumActive() int
	Reading() bool
}

type heldStream struct {
	*link.Held
	self, peer swim.ID
	peerSystem peerSystem
	isOurs     bool
	isAnswered bool            // We have sent our first message.
	written    <-chan struct{} // written is closed when all messages so far are written. It is nil before the first.
}

const (
	// maxTaken limits incoming idle streams. Early in a mass join, the seed is every member's
	// successor on the ring.
	maxTaken   = 8
	maxOpening = 4
	// minOpenTimeout is the minimum timeout for opening a stream. It lets TCP retransmit a lost
	// segment.
	minOpenTimeout = 2 * time.Second
)

var errDeclined = errors.New("selkie: the member does not want the stream")

// follow ends unneeded streams, opens the stream that the core wants, and answers new ones.
func (h *streamWatcher) follow() {
	self := h.core.Self()
	to, isWanted := h.core.Held()
	if s := h.ours; s != nil && (!isWanted || s.peer != to || s.self != self.ID) {
		h.ours = nil
	}
	for _, s := range slices.Backward(h.open) {
		if (s.isOurs && s != h.ours) || !h.mayHold(s) {
			h.release(s)
		}
	}
	h.openIfDue()
	for _, s := range h.open {
		if !s.isAnswered {
			h.write(s, link.KindHold, holdBody(runtime.GOOS))
		}
	}
}

const (
	// busyPause is the least time between two new streams of a busy node. In a mass join, the next
	// member on the ring changes many times. A single change never waits, because only a stream
	// shows that a process was killed.
	busyPause = 2 * time.Second
	// maxUnpaced is among how many others a busy node makes no such pause. So few members cannot
	// change the ring often.
	maxUnpaced = 16
)

// openIfDue opens the stream that the core asks for, unless the node still reads its member list,
// or is busy in a large cluster and has just opened another.
func (h *streamWatcher) openIfDue() {
	h.due = loop.Never
	to, isWanted := h.core.Held()
	if !isWanted || h.ours != nil || h.opening == maxOpening || h.core.Reading() {
		return
	}
	now := h.env.Clock()
	if now < h.turn && h.core.NumActive() > maxUnpaced && !h.requests.Budget().IsCalm() {
		h.due = h.turn
		return
	}
	h.turn = now.Add(busyPause)
	h.begin(&heldStream{self: h.core.Self().ID, peer: to, isOurs: true, isAnswered: true})
}

// hasOpen reports whether an outgoing stream is open or, if isOurs is false, an incoming stream.
func (h *streamWatcher) hasOpen(isOurs bool) bool {
	return slices.ContainsFunc(h.open, func(s *heldStream) bool { return s.isOurs == isOurs })
}

// mayHold reports whether a stream is between two active members, and uses the current encryption
// keys.
func (h *streamWatcher) mayHold(s *heldStream) bool {
	self := h.core.Self()
	return self.Active() && self.ID == s.self && loop.IsActive(h.core, s.peer) && h.requests.Streams().HasKeysInUse(s.Held)
}

func (h *streamWatcher) begin(s *heldStream) {
	h.ours = s
	h.opening++
	timeout := max(minOpenTimeout, 2*h.core.Config().RoundTrip, 2*h.requests.RoundTrips().StreamTime(s.peer))
	h.env.Go(func() {
		ctx, cancel := context.WithTimeout(h.env.Context(), timeout)
		held, answer, err := h.dial(ctx, s)
		if cancel(); held != nil {
			defer held.Close()
			defer context.AfterFunc(h.env.Context(), held.Close)()
		}
		h.env.DoIfOpen(func() {
			h.opening--
			h.opened(s, held, answer, err)
		})
		if err == nil {
			h.read(s, held)
		}
	})
}

// dial asks for a stream. The greeting shows first that the address is real.
func (h *streamWatcher) dial(ctx context.Context, s *heldStream) (*link.Held, link.Message, error) {
	if err := h.features.Greet(ctx, s.peer); err != nil {
		return nil, link.Message{}, err
	}
	question := append(link.AppendMessage(nil, link.KindHold, s.self, s.peer), holdBody(runtime.GOOS)...)
	held, answer, err := h.requests.Streams().Hold(ctx, s.peer, question)
	if err == nil && (answer.Kind != link.KindHold || answer.From != s.peer) {
		err = errDeclined
	}
	return held, answer, err
}

func (h *streamWatcher) opened(s *heldStream, held *link.Held, answer link.Message, err error) {
	h.take(s, answer)
	if err == nil {
		s.Held = held
		s.peerSystem = peerSystemOf(answer.Body)
		if h.open = append(h.open, s); s == h.ours {
			h.handle(s.peer, swim.StreamOpened)
		}
		return
	}
	h.env.Log().Debug("no stream is held", "member", s.peer.Addr(), "error", err)
	isRefused := errors.Is(err, errDeclined) || errors.Is(err, peer.ErrTooOld)
	if m, _ := h.core.Member(s.peer.Addr()); !isRefused && m.ID == s.peer && m.State == swim.Alive {
		h.failed(s.peer)
	}
	h.remove(s)
}

// serve holds the stream of another member until it ends. Any goroutine but the loop may call it.
func (h *streamWatcher) serve(stream *link.Stream, m link.Message) {
	s := &heldStream{Held: stream.Hold(), self: m.To, peer: m.From, peerSystem: peerSystemOf(m.Body)}
	defer s.Close()
	h.env.DoIfOpen(func() {
		taken := slices.DeleteFunc(slices.Clone(h.open), func(o *heldStream) bool { return o.isOurs })
		h.open = append(h.open, s)
		if i := slices.IndexFunc(taken, func(o *heldStream) bool { return o.peer == s.peer }); i >= 0 {
			h.release(taken[i]) // The member dials again because a firewall has dropped its earlier stream.
		} else if len(taken) == maxTaken {
			h.release(s)
		}
	})
	h.read(s, s.Held)
}

// read passes the messages of a stream to the loop, and then its end.
func (h *streamWatcher) read(s *heldStream, held *link.Held) {
	for isOver := false; !isOver; {
		m, err := held.Read()
		isOver = err != nil || m.Kind == link.KindDone
		h.env.DoIfOpen(func() {
			if h.take(s, m); !isOver || !slices.Contains(h.open, s) || h.env.Context().Err() != nil {
				return
			}
			if err != nil {
				h.env.Log().Debug("held stream broken", "member", s.peer.Addr(), "error", err)
			}
			if s.peerSystem.hasClosed(err) {
				h.handle(s.peer, swim.StreamBroken)
			}
			h.remove(s)
		})
	}
}

// take handles a message from the peer. The final message of a leaving member contains a packet
// that announces the leave.
func (h *streamWatcher) take(s *heldStream, m link.Message) {
	if m.From == s.peer && m.Kind == link.KindDone && len(m.Body) > 0 {
		if packet := link.ReadPacket(m.Body); packet.From == s.peer {
			h.receive(packet)
		}
	}
}

func (h *streamWatcher) remove(s *heldStream) {
	if h.open = slices.DeleteFunc(h.open, func(o *heldStream) bool { return o == s }); s == h.ours {
		h.ours = nil
		h.handle(s.peer, swim.StreamEnded)
	}
}

// release ends a stream with a final message. Otherwise the peer would see the stream break before
// it hears of our leave.
func (h *streamWatcher) release(s *heldStream) {
	var packet []byte
	if h.core.Self().State == swim.Left {
		packet, _ = h.requests.AppendIntroduction(nil, s.peer) // An introduction always fits into a packet.
	}
	h.write(s, link.KindDone, packet)
	h.goodbyes = append(slices.DeleteFunc(h.goodbyes, chans.IsClosed), s.written)
	h.remove(s)
}

// write sends a message in the background, after all earlier messages. KindDone or an error closes
// the stream.
func (h *streamWatcher) write(s *heldStream, kind link.Kind, body []byte) {
	earlier, done := s.written, make(chan struct{})
	s.written = done
	s.isAnswered = true
	h.env.Go(func() {
		defer close(done)
		if earlier != nil {
			<-earlier
		}
		if err := s.Write(link.Message{Kind: kind, From: s.self, To: s.peer, Body: body}); err != nil || kind == link.KindDone {
			s.Close()
		}
	})
}

// awaitGoodbyes waits for the last messages of the released streams, or for the context. It must
// not run on the loop.
func (h *streamWatcher) awaitGoodbyes(ctx context.Context) {
	all := h.env.Ask(func() []<-chan struct{} { return slices.Clone(h.goodbyes) })
	for _, written := range all {
		select {
		case <-written:
		case <-ctx.Done():
		}
	}
}
