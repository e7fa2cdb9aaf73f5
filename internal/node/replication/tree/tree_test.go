package tree

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/swim"
)

var plant = flag.Int("plant", 0, "the number of a bug in relaybugs.txt, if the test is built with these (see .ci/sim)")

func TestMain(m *testing.M) {
	flag.Parse()
	mutate.Plant(*plant)
	m.Run()
}

func idOf(i int) swim.ID {
	id, _ := swim.NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946), 1)
	return id
}

// viewOf returns the view of a member that knows some of the first members, which are all in one
// zone.
func viewOf(self, size int, knows func() bool) *View {
	return viewWithZones(self, size, knows, inZones(1))
}

// inZones deals the members out to some zones in turn.
func inZones(count int) ZoneFunc {
	return func(m swim.Member[swim.ID]) (string, bool) { return fmt.Sprint(indexOf(m.ID) % count), true }
}

func indexOf(id swim.ID) int {
	ip := id.Addr().AddrPort().Addr().As4()
	return int(ip[2])<<8 | int(ip[3])
}

func viewWithZones(self, size int, knows func() bool, zoneOf ZoneFunc) *View {
	others := make(map[swim.Addr]swim.Member[swim.ID])
	for i := range size {
		if i != self && knows() {
			others[idOf(i).Addr()] = swim.Member[swim.ID]{ID: idOf(i), State: swim.Alive}
		}
	}
	return NewView(swim.Member[swim.ID]{ID: idOf(self)}, others, zoneOf, DefaultShape)
}

func always() bool { return true }

// A cluster is some relays that call each other within a millisecond.
type cluster struct {
	members map[swim.ID]*member
	mu      sync.Mutex // guards the counters of all members
}

type member struct {
	*Relay
	view    *View
	isDead  bool
	refuses string
	delay   time.Duration // of the calls to it

	calls     int       // that it has made
	batchesTo []swim.ID // the receivers of those that had parcels
	got       map[string]int
}

func newCluster(t testing.TB, size int, knows func() bool) *cluster {
	c := &cluster{members: make(map[swim.ID]*member)}
	for i := range size {
		m := &member{view: viewOf(i, size, knows), delay: time.Millisecond, got: make(map[string]int)}
		c.members[idOf(i)] = m
		m.Relay = New(Config{
			View:      func() *View { return m.view },
			BatchSize: func() int { return 16 << 10 }, HasBacklog: func() bool { return false },
			Go: func(f func(context.Context)) { go f(t.Context()) }, Period: time.Second,
			Call: func(ctx context.Context, to swim.ID, question []byte, isInZone bool, _ func()) ([]byte, error) {
				return c.call(ctx, m, to, question, isInZone)
			},
			Take: func(_ swim.ID, parcel []byte) bool {
				c.mu.Lock()
				defer c.mu.Unlock()
				if string(parcel) != m.refuses {
					m.got[string(parcel)]++
				}
				return string(parcel) != m.refuses
			},
		})
	}
	return c
}

func (c *cluster) call(ctx context.Context, from *member, id swim.ID, question []byte, isInZone bool) ([]byte, error) {
	q, _ := readQuestion(question)
	to := c.members[id]
	c.mu.Lock()
	from.calls++
	if len(q.parcels) > 0 {
		from.batchesTo = append(from.batchesTo, id)
	}
	c.mu.Unlock()
	select {
	case <-time.After(to.delay):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if to.isDead {
		return nil, errors.New("no answer")
	}
	return to.Answer(question, isInZone)
}

// spread lets each of the first members send its number, a few milliseconds after the one before.
func (c *cluster) spread(count int) (all []*Delivery) {
	for i := range count {
		m := c.members[idOf(i)]
		all = append(all, m.Spread(m.view, fmt.Append(nil, i), func() {}))
		time.Sleep(5 * time.Millisecond)
	}
	return all
}

func (c *cluster) copies(at swim.ID, parcel int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.members[at].got[fmt.Sprint(parcel)]
}

// root returns the member at the top of the tree.
func (c *cluster) root() *member { return c.members[c.members[idOf(0)].view.nodes[0].id] }

func TestPositionsNeverChange(t *testing.T) {
	assert.Equal(t, "position", positionOf(idOf(1)), 0xf6b46ac892b6a273)
}

func TestTreesAreNarrowAndShallow(t *testing.T) {
	for size, levels := range map[int]int{100: 3, 1000: 4, 10_000: 5} {
		v := viewOf(0, size, always)
		for i, n := range v.nodes {
			depth := 0
			for ; n.parent >= 0; n = v.nodes[n.parent] {
				depth++
			}
			if neighbours := len(maps.Collect(v.branches(i))); depth > levels || neighbours > 11 {
				t.Fatalf("among %d, a member has the depth %d and %d neighbours", size, depth, neighbours)
			}
		}
	}
}

func TestDivisionOfASpanHasEachOtherMemberOnce(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for range 500 {
		size := 1 + random.IntN(150)
		v, s, at := viewOf(0, size, always), span{random.IntN(size), 1 + random.IntN(size)}, random.IntN(size)
		var got []position
		for _, part := range v.divide(s, at) {
			got = slices.AppendSeq(got, v.positions(part))
		}
		slices.Sort(got)
		want := slices.DeleteFunc(slices.Sorted(v.positions(s)), func(p position) bool { return p == v.nodes[at].position })
		if !slices.Equal(got, want) || v.spanOf(v.arcOf(s)) != s {
			t.Fatalf("%v of %d, divided at %d, has %d members, and its arc is %v", s, size, at, len(got), v.spanOf(v.arcOf(s)))
		}
	}
}

func TestParcelsOfManyMembersShareCallsAndArriveOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 100
		c := newCluster(t, size, always)
		all := c.spread(size)
		time.Sleep(time.Minute)
		calls := 0
		for id, m := range c.members {
			for i, d := range all {
				if id != idOf(i) && (c.copies(id, i) != 1 || !d.IsDone() || !d.HasReached(id)) {
					t.Fatalf("%v has %d copies of parcel %d, or is not confirmed", id, c.copies(id, i), i)
				}
			}
			m.Expire()
			assert.Equal(t, "links, records and bytes", []int{len(m.links), len(m.records), m.bytes}, []int{0, 0, 0})
			calls += m.calls
		}
		assert.AtMost(t, "calls", calls, 20*size)
	})
}

func TestOnlyMembersThatHaveAParcelAreConfirmed(t *testing.T) {
	for seed := range uint64(30) {
		synctest.Test(t, func(t *testing.T) {
			const size, origins = 80, 10
			random, ignorance := rand.New(rand.NewPCG(seed, 0)), float64(seed%2)/20
			c := newCluster(t, size, func() bool { return random.Float64() >= ignorance })
			if seed >= 10 {
				c.dealZones(func() bool { return random.Float64() >= ignorance }, func(m swim.Member[swim.ID]) (string, bool) {
					if random.Float64() < ignorance { // The tag is late, or has changed.
						return "0", random.IntN(2) == 0
					}
					return inZones(3)(m)
				})
			}
			for i := origins; i < size; i++ {
				m := c.members[idOf(i)]
				m.isDead, m.refuses = random.IntN(20) == 0, fmt.Sprint(random.IntN(50))
			}
			all := c.spread(origins)
			time.Sleep(10 * time.Second)
			for i, d := range all {
				assert.Equal(t, "done", d.IsDone(), true)
				for id, m := range c.members {
					isOwed := ignorance == 0 && !m.isDead && m.refuses != fmt.Sprint(i)
					if id != idOf(i) && (d.HasReached(id) && c.copies(id, i) == 0 || isOwed && !d.HasReached(id)) {
						t.Fatalf("seed %d: %v has %d copies of parcel %d; confirmed: %v", seed, id, c.copies(id, i), i, d.HasReached(id))
					}
				}
			}
		})
	}
}

func TestSlowRelayIsRelieved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 60, always)
		c.root().delay = 5 * time.Second
		origin := c.members[c.root().view.nodes[30].id]
		for i := range 10 {
			origin.Spread(origin.view, fmt.Append(nil, i), func() {})
			time.Sleep(400 * time.Millisecond)
		}
		for id, m := range c.members {
			if m != origin && m != c.root() {
				assert.Equal(t, "copies of the first and the last parcel", []int{c.copies(id, 0), c.copies(id, 9)}, []int{1, 1})
			}
		}
	})
}

func TestRelayRefusesBatchesBeyondItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newCluster(t, 3, always).root()
		q := question{numbers: []uint64{0}, arc: m.view.arcOf(span{0, 3}), parcels: [][]byte{make([]byte, 1<<20)}}
		var err error
		for ; err == nil && q.numbers[0] <= maxBytes>>20; q.numbers[0]++ {
			err = m.accept(q)
		}
		assert.WantError(t, "the last batch", err, errFull)
	})
}

func FuzzCalls(f *testing.F) {
	f.Add(question{[]uint64{1, 2}, arc{last: 1<<64 - 1}, [][]byte{[]byte("parcel")}}.append(nil))
	f.Add(batchReport{done, []gap{{1, 2}}, []position{3}}.bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, ok := readReport(b); ok {
			again, _ := readReport(r.bytes())
			assert.Equal(t, "report", again, r)
		}
		readAnswer(b, 1)
		if answer, err := newCluster(t, 3, always).root().Answer(b, len(b)%2 == 0); err == nil {
			_, _, err = readAnswer(answer, int(b[0]))
			assert.Must(t, err)
		}
	})
}
