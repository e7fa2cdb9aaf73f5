package memberlist

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

func TestTCPTimeoutStartsAgainForEachDirection(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		slow := func(m *machine) { m.state = func() []byte { time.Sleep(9 * time.Second); return []byte{1} } }
		w.join(w.start(1, slow), w.start(0, slow))
	})
}

func TestAnswerWaitsOnlyForAQuickMerge(t *testing.T) {
	for cost, known := range map[time.Duration]int{10 * time.Millisecond: 2, time.Minute: 1} {
		inWorld(t, func(t *testing.T, w *world) {
			a := w.start(0, func(m *machine) { m.conf.Merge = hook(func() error { time.Sleep(cost); return nil }) })
			if took := timed(func() { w.join(w.start(1), a) }); took > mergeWait || a.NumMembers() != known {
				t.Error(cost, took, a.Members())
			}
			if time.Sleep(cost); a.NumMembers() != 2 {
				t.Error(cost, a.Members())
			}
		})
	}
}

func TestStuckStreamsLeaveRoomForJoinAndPings(t *testing.T) {
	request := func(kind mlwire.Kind) []byte {
		data, _ := new(mlwire.Layers).Request(&mlwire.Message{Kind: kind, Payload: []byte("data")})
		return data
	}
	for name, sent := range map[string][]byte{
		"silent":              nil,
		"half a request":      request(mlwire.PushPull)[:5],
		"answer is not read":  request(mlwire.PushPull),
		"NotifyMsg is asleep": request(mlwire.User),
	} {
		inWorld(t, func(t *testing.T, w *world) {
			a, b := w.start(0, func(m *machine) { m.onMessage = func([]byte) { time.Sleep(time.Minute) } }), w.start(1)
			const streams = maxGuests + 50
			took := timed(func() {
				for range streams {
					if conn, _ := b.link.DialTimeout(a.link.addr.String(), 0); sent != nil {
						_, _ = conn.Write(sent)
					}
					synctest.Wait()
				}
				w.join(b, a)
				if _, err := b.network.exchange(b.ctx, a.LocalNode().FullAddress(), time.Second, func() *mlwire.Message { return &mlwire.Message{Kind: mlwire.Ping} }); err != nil {
					t.Error(name, err)
				}
			})
			if got := a.messages.Load(); took > 2*stuckAfter || name == "NotifyMsg is asleep" && got != streams {
				t.Error(name, took, got)
			}
		})
	}
}

func TestStreamThatMovesOutlastsSilentOnes(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start(0)
		data, _ := new(mlwire.Layers).Request(userMessage(make([]byte, 40<<10)))
		moving, _ := a.link.DialTimeout(a.link.addr.String(), 0)
		for len(data) > 0 {
			n, err := moving.Write(data[:min(len(data), 4<<10)])
			if err != nil {
				t.Fatal(err)
			}
			data = data[n:]
			for range 100 {
				_, _ = a.link.DialTimeout(a.link.addr.String(), 0)
			}
			time.Sleep(100 * time.Millisecond)
		}
		if _, err := moving.Read(make([]byte, 1)); !errors.Is(err, io.EOF) || a.messages.Load() != 1 || a.journal.count("stuck") == 0 {
			t.Error(err, a.messages.Load())
		}
	})
}

func TestJoinerLearnsThatTheStateOfItsSeedIsTooLarge(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		seed := w.start(0, func(m *machine) { m.state = func() []byte { return make([]byte, mlwire.MaxPayload+1) } })
		if err := join(w.start(1).Memberlist, seed.Memberlist); err == nil || !strings.Contains(err.Error(), mlwire.ErrTooBig.Error()) {
			t.Error(err)
		}
	})
}

func TestAnswerThatLocalStateHasDelayedDoesNotWaitForTheMerge(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		seed := w.start(0, func(m *machine) {
			m.conf.Merge = slowMerge{}
			m.state = func() []byte { time.Sleep(m.conf.TCPTimeout - time.Millisecond); return nil }
		})
		w.join(w.start(1), seed)
	})
}

func TestMemberWhoseJoinHasTimedOutIsNotMerged(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		seed := w.start(0, func(m *machine) { m.state = func() []byte { time.Sleep(2 * m.conf.TCPTimeout); return nil } })
		err := join(w.start(1).Memberlist, seed.Memberlist)
		if time.Sleep(2 * seed.conf.TCPTimeout); err == nil || seed.NumMembers() != 1 {
			t.Error(err, seed.Members())
		}
	})
}
