package memberlist

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

// rigAfterLeave returns a rig whose member b left some time ago, at incarnation 3.
func rigAfterLeave(t *testing.T, away time.Duration) *rig {
	r := newRig(t)
	r.hear("alive", member("b", 3))
	r.hear("left", member("b", 3))
	r.pass(away)
	r.sent, r.events = nil, nil
	return r
}

func TestOldListOrGossipDoesNotBringBackAMemberThatIsGone(t *testing.T) {
	for name, end := range map[string]func(*machine){
		"left":             func(m *machine) { m.Leave(0); m.Shutdown() },
		"left and running": func(m *machine) { m.Leave(0) },
		"crashed":          func(m *machine) { m.Shutdown() },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				events := make(chan NodeEvent, 100)
				m := w.start(0, eventsAbout("m1", events))
				gone := w.join(w.start(1), m)
				w.join(w.start(2), m)
				old := gone.localState(false)
				end(gone)
				for range 3 {
					time.Sleep(2 * time.Minute)
					if err := m.mergeMembers(old); err != nil {
						t.Fatal(err)
					}
					time.Sleep(time.Minute)
					m.handleDatagram(&Packet{From: m.link.addr}, []mlwire.Message{{Kind: mlwire.Alive, Member: old.Members[0]}})
				}
				if time.Sleep(time.Minute); len(events) != 2 {
					t.Errorf("got %d events, want a join and a leave", len(events))
				}
			})
		})
	}
}

func TestRestartedMemberIsKnownOneRoundTripLater(t *testing.T) {
	const oneWay = 5 * time.Millisecond
	inWorld(t, func(t *testing.T, w *world) {
		slow := func(m *machine) { m.link.slowWrites(oneWay) }
		all := w.cluster(5, slow)
		all[4].Leave(0)
		all[4].Shutdown()
		time.Sleep(time.Minute)
		all[4] = w.start(4, slow)
		if took := timed(func() { w.join(all[4], all[0]) }); took > 2*oneWay || all[0].find("m4") == nil {
			t.Errorf("after a Join of %v the seed knows %v", took, all[0].Members())
		}
		if took := until(time.Minute, allKnow(all, 5)); took > 2*all[0].conf.GossipInterval {
			t.Errorf("all knew it after %v", took)
		}
	})
}

func TestRestartedMemberWithoutUDPAnswersOverTCP(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2)
		all[1].Leave(0)
		all[1].Shutdown()
		time.Sleep(time.Minute)
		w.join(w.start(1, func(m *machine) { m.link.noUDP.Store(true) }), all[0])
		time.Sleep(all[0].conf.ProbeTimeout)
		if synctest.Wait(); all[0].find("m1") == nil {
			t.Error(all[0].Members())
		}
	})
}

// An original acks before it handles the accusation, so its refutation only comes with its next
// round of gossip.
func TestAckWithoutARefutationBringsAMemberBackUnlessItIsLate(t *testing.T) {
	for delay, want := range map[time.Duration][]string{0: {"join b"}, time.Minute: nil} {
		r := rigAfterLeave(t, time.Minute)
		r.handleEntry(member("b", 1))
		seq := r.takePings("b")[0].SeqNo
		r.pass(delay)
		if r.handleAck(&mlwire.Message{Kind: mlwire.Ack, SeqNo: seq}, 0); !slices.Equal(r.events, want) {
			t.Errorf("an ack after %v caused the events %v", delay, r.events)
		}
	}
}

func TestRepeatedGossipAboutAMemberThatLeftCausesTwoPings(t *testing.T) {
	r := rigAfterLeave(t, time.Minute)
	for range 100 {
		r.hear("alive", member("b", 3))
	}
	r.pass(time.Minute)
	if pings := r.takePings("b"); len(pings) != 2 || r.dials != 1 || len(r.events) > 0 {
		t.Errorf("%d pings, %d dials, and the events %v", len(pings), r.dials, r.events)
	}
}
