package rpc

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/node/pace"
	"github.com/selkie-go/selkie/internal/node/paths"
	"github.com/selkie-go/selkie/swim"
)

const room, roundTrip = 1200, time.Second / 2

// A network has four couriers, which answer with the question reversed. Number 0 calls 1, and 2
// relays. Number 3 is the preferred relay in the tests that have one.
type network struct {
	noDatagrams, noStreams bool
	isCut                  bool // between 0 and 1
	hasNoRelay             bool // number 2 is silent
	loss                   int  // of 100 datagrams
	work                   time.Duration

	couriers [4]*Endpoint
	mu       sync.Mutex
	random   *rand.Rand
}

func member(i int) swim.ID {
	id, _ := swim.NewID(netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), uint16(i+1)), 1)
	return id
}

func numberOf(id swim.ID) int { return int(id.Addr().AddrPort().Port()) - 1 }

func reversed(b []byte) []byte {
	b = bytes.Clone(b)
	slices.Reverse(b)
	return b
}

func (n *network) start(t *testing.T) *Endpoint {
	n.random = rand.New(rand.NewPCG(1, 2))
	t.Cleanup(func() { time.Sleep(time.Minute) })
	began := time.Now()
	clock := func() swim.Instant { return swim.Instant(time.Hour + time.Since(began)) }
	for i := range n.couriers {
		trips := pace.NewRoundTrips(roundTrip)
		n.couriers[i] = New(Config{
			RoundTrips: trips, Budget: pace.NewBudget(trips),
			Paths: paths.NewTable(paths.Config{Clock: clock, RoundTrip: roundTrip, HasSecondWay: true}),
			Room:  room, RoundTrip: roundTrip, Go: func(f func()) { go f() },
			Relays:   func(swim.ID) (swim.ID, []swim.ID) { return swim.ID{}, []swim.ID{member(2)} },
			Handle:   func(_ swim.ID, question []byte) ([]byte, error) { time.Sleep(n.work); return reversed(question), nil },
			Datagram: func(to swim.ID, body []byte) error { n.send(t, i, numberOf(to), body); return nil },
			Greet: func(_ context.Context, of swim.ID) error {
				if n.isCut && i+numberOf(of) == 1 {
					return errSilent
				}
				return nil
			},
			Stream: func(ctx context.Context, to swim.ID, call StreamCall) ([]byte, error) {
				if n.noStreams || n.hasNoRelay && to == member(2) {
					select {
					case <-time.After(call.Timeout):
					case <-ctx.Done():
					}
					return nil, errSilent
				}
				return n.couriers[numberOf(to)].Answer(ctx, swim.ID{}, call.Body), nil
			},
		})
	}
	return n.couriers[0]
}

func (n *network) send(t *testing.T, from, to int, body []byte) {
	if len(body) > room {
		t.Errorf("a datagram of %d bytes", len(body))
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if body == nil || n.noDatagrams || n.hasNoRelay && to == 2 || n.random.IntN(100) < n.loss {
		return
	}
	for range 1 + n.random.IntN(2) { // some come twice, and out of order
		time.AfterFunc(time.Duration(n.random.IntN(1e6)), func() {
			reply, _ := n.couriers[to].HandleDatagram(t.Context(), member(from), body)
			n.send(t, to, from, reply)
		})
	}
}

func TestCallTakesAnyWayThatWorks(t *testing.T) {
	for name, n := range map[string]*network{
		"healthy":          {},
		"streams alone":    {noDatagrams: true},
		"datagrams alone":  {noStreams: true, loss: 10},
		"a slow member":    {noStreams: true, work: 10 * roundTrip},
		"a relay":          {isCut: true},
		"a relay with UDP": {isCut: true, noStreams: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := n.start(t)
			for _, size := range []int{0, 1, room - pieceHead - 1, room - pieceHead, 100_000} {
				question := make([]byte, size)
				rand.NewChaCha8([32]byte{}).Read(question)
				if answer, err := c.Call(t.Context(), member(1), question, size); err != nil || !bytes.Equal(answer, reversed(question)) {
					t.Errorf("%s: %d bytes are answered with %d: %v", name, size, len(answer), err)
				}
			}
			time.Sleep(2 * time.Minute)
			for _, c := range n.couriers {
				c.Expire()
				c.cfg.Paths.Expire()
				if c.cfg.Paths.Len()+len(c.pieces.served)+len(c.pieces.ours)+c.pieces.bytes != 0 {
					t.Errorf("%s: left behind %v and %v", name, c.cfg.Paths.Len(), c.pieces.served)
				}
			}
		})
	}
}

func TestWayThatWorkedIsTriedFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := (&network{noDatagrams: true}).start(t)
		for _, want := range []time.Duration{roundTrip, 0} {
			began := time.Now()
			if _, err := c.Call(t.Context(), member(1), nil, 0); err != nil || time.Since(began) != want {
				t.Errorf("took %v, want %v: %v", time.Since(began), want, err)
			}
		}
	})
}

func TestThirdMemberThatFailsDelaysOneCallByARoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{isCut: true}
		c := n.start(t)
		if _, err := c.Call(t.Context(), member(1), nil, 0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		n.mu.Lock()
		n.isCut, n.hasNoRelay = false, true
		n.mu.Unlock()
		for _, want := range []time.Duration{roundTrip, 0} {
			began := time.Now()
			if _, err := c.Call(t.Context(), member(1), nil, 0); err != nil || time.Since(began) > want+roundTrip/10 {
				t.Errorf("took %v, want %v: %v", time.Since(began), want, err)
			}
		}
	})
}

func TestSlowThirdMemberIsKeptWhileNoOtherWayWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := (&network{isCut: true, work: 3 * roundTrip}).start(t)
		if _, err := c.Call(t.Context(), member(1), nil, 0); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Call(WhenStalled(t.Context(), func() { t.Error("the call has stalled") }), member(1), nil, 0); err != nil {
			t.Fatal(err)
		}
		if way, _ := c.cfg.Paths.FirstWay(member(1), paths.Trial{Room: room}); way != paths.Detour {
			t.Errorf("the first way is %v", way)
		}
	})
}

func TestFailedCallSaysWhy(t *testing.T) {
	for n, want := range map[*network]error{
		{noDatagrams: true, noStreams: true}:              errSilent,
		{noDatagrams: true, noStreams: true, isCut: true}: errUnknown,
	} {
		synctest.Test(t, func(t *testing.T) {
			if _, err := n.start(t).Call(t.Context(), member(1), nil, 0); !errors.Is(err, want) {
				t.Errorf("error %v, want %v", err, want)
			}
		})
	}
}

func TestUnfinishedCallsAreLimitedAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := new(network).start(t)
		begin := func(number uint64) error {
			_, err := c.HandleDatagram(t.Context(), member(1), piece{pieceCall, number, 0, MaxSize, []byte{0}}.bytes())
			return err
		}
		for number := range uint64(maxServed + 1) {
			if err := begin(number); (err != nil) != (number == maxServed) {
				t.Fatalf("call %d: %v", number, err)
			}
		}
		time.Sleep(3 * roundTrip)
		if begin(maxServed) != nil {
			t.Error("old calls keep their room")
		}
	})
}

func FuzzDatagrams(f *testing.F) {
	f.Add(piece{pieceCall, 1, 0, 2, []byte{0}}.bytes(), piece{pieceCall, 1, 1, 2, []byte{1}}.bytes())
	f.Add(cut(pieceCall, 1, make([]byte, 500), 0, room).bytes(), piece{pieceFetch, 1, 1, 500, nil}.bytes())
	f.Add(cut(pieceCall, 1, []byte("\x01sizeidentity\x06\x0a\x00\x00\x01\x02\x00\x00"), 0, room).bytes(), []byte{})
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var serving sync.WaitGroup
		most := 0
		check := func(_ swim.ID, reply []byte) error {
			if _, ok := readPiece(reply); reply != nil && (!ok || len(reply) > most) {
				t.Errorf("the reply is %x; at most %d bytes are allowed", reply, most)
			}
			return nil
		}
		trips := pace.NewRoundTrips(roundTrip)
		c := New(Config{
			RoundTrips: trips, Budget: pace.NewBudget(trips),
			Paths: paths.NewTable(paths.Config{Clock: func() swim.Instant { return 1 }, RoundTrip: roundTrip}),
			Room:  room, RoundTrip: roundTrip, Go: serving.Go, Datagram: check,
			Handle: func(swim.ID, []byte) ([]byte, error) { return make([]byte, 5000), nil },
			Greet:  func(context.Context, swim.ID) error { return errSilent },
		})
		for _, body := range [][]byte{first, second} {
			most = amplification * len(body)
			reply, _ := c.HandleDatagram(t.Context(), member(1), body)
			serving.Wait()
			check(member(1), reply)
		}
	})
}

// Rule W13.
func TestOneRetriedStreamBringsAllLargeCallsBackFromDatagrams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{noStreams: true}
		c := n.start(t)
		wayAfterCall := func(ctx context.Context) paths.Way {
			_, err := c.Call(ctx, member(1), make([]byte, 10*room), 0)
			if err != nil {
				t.Fatal(err)
			}
			way, _ := c.cfg.Paths.FirstWay(member(1), paths.Trial{Size: 10 * room, Room: room})
			return way
		}
		if way := wayAfterCall(RetryingStreams(t.Context())); way != paths.Datagram {
			t.Errorf("while streams are blocked, the way is %v", way)
		}
		n.noStreams = false
		if way := wayAfterCall(t.Context()); way != paths.Datagram {
			t.Errorf("without a retry, the way is %v", way)
		}
		if way := wayAfterCall(RetryingStreams(t.Context())); way != paths.Stream {
			t.Errorf("after a retry, the way is %v", way)
		}
	})
}
