package liveness

import (
	"io"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

func sentTo(to swim.ID, kinds ...swim.Message) (packets []swim.Datagram[swim.ID]) {
	for _, kind := range kinds {
		packets = append(packets, swim.Datagram[swim.ID]{To: to, Data: parttest.Packet(kind, parttest.Me, to)})
	}
	return packets
}

func TestUnansweredProbeGoesOverAStreamOnce(t *testing.T) {
	var p streamProber
	begins := func(unanswered swim.ID) bool {
		to, ok := p.begin(unanswered)
		return ok && to == unanswered
	}
	p.started(append(sentTo(parttest.Ann, swim.MessageGossip), swim.Datagram[swim.ID]{To: parttest.Ann, Data: []byte("of another wire")}))
	assert.Equal(t, "without a ping", begins(parttest.Ann), false)
	p.started(sentTo(parttest.Ann, swim.MessagePing, swim.MessageGossip))
	assert.Equal(t, "for another probe", begins(parttest.Ben), false)
	assert.Equal(t, "without an ack", begins(parttest.Ann), true)
	p.started(sentTo(parttest.Ann, swim.MessagePing))
	assert.Equal(t, "while a stream is used", begins(parttest.Ann), false)
	p.running = false
	assert.Equal(t, "after that", begins(parttest.Ann), true)
	p.running = false
	assert.Equal(t, "twice", begins(parttest.Ann), false)
	assert.Equal(t, "probes over streams", p.count, 2)
}

func TestFailedProbesBelongToOneIncarnation(t *testing.T) {
	var f failedProbes
	for i := range 100 {
		f.add(swim.ID{}, uint64(i), FailedProbe{Helpers: i})
	}
	if len(f) != maxFailedProbes || f.of(swim.ID{}, 98).Helpers != 98 || f.of(swim.ID{}, 100) != (FailedProbe{}) {
		t.Errorf("probes: %v", f)
	}
}

func TestAckOverAStreamReachesTheCore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, other := parttest.IdleClient(t)
		log := assert.BookOf(other.Loop.Log(), slog.LevelDebug)
		other.Serve = parttest.Answers(link.Message{Kind: link.KindPacket, From: parttest.Ann, To: parttest.Me, Body: parttest.Packet(swim.MessageAck, parttest.Ann, parttest.Me)}, link.Message{Kind: link.KindDone, From: parttest.Ann, To: parttest.Me})
		p := streamProber{env: other.Loop.Env, core: other.Loop.Core(), receive: other.Loop.Receive, streams: r.Streams()}
		for range 2 {
			p.started(sentTo(parttest.Ann, swim.MessagePing))
			p.tryStream(parttest.Ann)
			parttest.RunCalls(other.Loop, 0)
			log.Want(t, "only a stream")
		}
		assert.Equal(t, "acks", []uint64{p.acks, other.Loop.Core().Stats().Received[swim.MessageAck]}, []uint64{2, 2})
		for _, id := range []swim.ID{parttest.Ann, parttest.Ben} {
			p.fail(swim.Notification[swim.ID]{Member: parttest.Alive(id), Helpers: 3}, time.Now())
		}
		assert.Equal(t, "failed probe", p.failed.of(parttest.Ann, 0), FailedProbe{time.Now(), 3, 0, true})
	})
}

func TestOnlyUnansweredIntroductionsAreRepeated(t *testing.T) {
	unreached := map[swim.ID]bool{parttest.Ann: true, parttest.Ben: true}
	i := introducer{isUnreached: func(id swim.ID) bool { return unreached[id] }}
	for kind, want := range map[swim.Message]bool{swim.MessageGossip: false, swim.MessageAnnounce: true} {
		assert.Equal(t, kind.String(), i.isIntroduction(parttest.Ann, link.ReadPacket(parttest.Packet(kind, parttest.Me, parttest.Ann))), want)
	}

	toAnn, toBen := parttest.Packet(swim.MessageAnnounce, parttest.Me, parttest.Ann), parttest.Packet(swim.MessageAnnounce, parttest.Me, parttest.Ben)
	i.sent(parttest.Ann, toAnn, 2)
	i.sent(parttest.Ben, toBen, 3)
	assert.Equal(t, "too early", i.take(1), nil)
	unreached[parttest.Ann] = false
	assert.Equal(t, "repeated", i.take(3), []waitingIntroduction{{parttest.Ben, toBen, 3}})
	assert.Equal(t, "due afterwards", i.due(), loop.Never)

	for range 2 * maxWaitingIntroductions {
		i.sent(parttest.Ben, toBen, 4)
	}
	assert.Equal(t, "waiting", len(i.waiting), maxWaitingIntroductions)
	unreached[parttest.Ann], unreached[parttest.Ben] = true, false
	i.sent(parttest.Ann, toAnn, 5)
	assert.Equal(t, "answers make room", i.take(5), []waitingIntroduction{{parttest.Ann, toAnn, 5}})
}

func TestRefusedDialMakesAMemberSuspect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := parttest.IdleClient(t)
		d := NewMonitor(Config{Loop: p.Loop, Client: r})
		p.Serve = func(conn net.Conn) { io.Copy(io.Discard, conn) } // it ends only if the dialler closes
		for _, want := range []bool{true, false} {
			d.CheckPort(parttest.Ann)
			parttest.RunCalls(p.Loop, 0)
			m, _ := p.Loop.Core().Member(parttest.Ann.Addr())
			assert.Equal(t, "alive", m.State == swim.Alive, want)
			p.Serve = nil
		}
	})
}
