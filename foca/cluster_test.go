package foca

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A town is members that speak foca's wire, whose packets arrive at once. Several
// processes may have one address; luck decides which of them gets a packet.
type town struct {
	t     *testing.T
	codec swim.Codec[swim.ID]
	rnd   *rand.Rand
	now   swim.Instant
	all   []*process
}

type process struct {
	*swim.Core[swim.ID, swim.Addr]
	out  *swim.Outbox[swim.ID]
	dead bool
}

// newTown returns some members that know each other.
func newTown(t *testing.T, size int) *town {
	w := &town{t: t, codec: Bincode(), rnd: rand.New(rand.NewPCG(1, 2)), now: swim.Instant(time.Hour)}
	for i := range size {
		w.start(i, 1000)
	}
	w.run(5 * time.Second)
	return w
}

func townID(i int, life uint64) swim.ID { return mustID(fmt.Sprintf("10.0.0.%d:1", i+1), life) }

// start starts a process at an address, which asks the first one.
func (w *town) start(i int, life uint64) *process {
	w.t.Helper()
	core, err := swim.New(townID(i, life), swim.LAN(10), w.codec, w.rnd)
	if err != nil {
		w.t.Fatal(err)
	}
	p := &process{Core: core, out: swim.NewOutbox[swim.ID](func() swim.Instant { return w.now })}
	w.all = append(w.all, p)
	if i > 0 {
		if err := core.Announce(townID(0, 0), p.out); err != nil {
			w.t.Fatal(err)
		}
	}
	return p
}

func (w *town) run(d time.Duration) {
	for end := w.now.Add(d); w.now < end; w.now = w.now.Add(10 * time.Millisecond) {
		for _, p := range w.all {
			for event := range p.out.Due() {
				_ = p.HandleTimer(event, p.out)
			}
		}
		for w.deliver() {
		}
	}
}

// deliver carries what was sent, and reports whether that was anything.
func (w *town) deliver() (any bool) {
	for _, p := range w.all {
		packets := slices.Clone(p.out.Packets)
		for i := range packets {
			packets[i].Data = slices.Clone(packets[i].Data)
		}
		p.out.Reset()
		for _, d := range packets {
			any = true
			var there []*process
			for _, to := range w.all {
				if !to.dead && !p.dead && to.Self().ID.Addr() == d.To.Addr() {
					there = append(there, to)
				}
			}
			if len(there) > 0 {
				to := there[w.rnd.IntN(len(there))]
				_ = to.HandleData(d.Data, to.out)
			}
		}
	}
	return any
}

// away returns how long it takes until a process is active to another one, at most
// an hour.
func (w *town) away(p, to *process) time.Duration {
	for since := w.now; ; w.run(10 * time.Millisecond) {
		if m, _ := to.Member(p.Self().ID.Addr()); m.ID == p.Self().ID && m.State.Active() || w.now.Sub(since) > time.Hour {
			return w.now.Sub(since)
		}
	}
}

// In a cluster of foca every false verdict ends a life, and says nothing of a
// second process.
func TestMemberFalselyDeclaredDownIsBackWithinASecond(t *testing.T) {
	for _, every := range []time.Duration{5 * time.Second, 20 * time.Second, time.Minute} {
		w := newTown(t, 4)
		a, b := w.all[0], w.all[1]
		for i := range 20 {
			down := swim.Update[swim.ID]{Member: swim.Member[swim.ID]{ID: b.Self().ID, State: swim.Down}}
			if err := a.Apply(slices.Values([]swim.Update[swim.ID]{down}), true, a.out); err != nil {
				t.Fatal(err)
			}
			if away := w.away(b, a); away > time.Second+20*time.Millisecond {
				t.Errorf("verdict %d, one every %v: away for %v", i+1, every, away)
			}
			w.run(every)
		}
	}
}

// Nobody says there which life of an address is known, so a process whose clock is
// behind has to find out.
func TestMemberWhoseClockIsBehindIsBackWithinASecond(t *testing.T) {
	for _, behind := range []uint64{1, 50, 3600, 24 * 3600, 7 * 24 * 3600} {
		for _, wait := range []time.Duration{0, time.Minute} { // known as alive, or as down
			w := newTown(t, 3)
			now := uint64(1_800_000_000)
			w.all[1].dead = true
			first := w.start(1, now)
			w.run(3 * time.Second)
			first.dead = true
			w.run(wait)
			b := w.start(1, now-behind)
			if away := w.away(b, w.all[0]); away > time.Second {
				t.Errorf("%d s behind, after %v: away for %v, as %v", behind, wait, away, b.Self())
			}
			if life := b.Self().ID.Generation(); life < now || life > now+behind+1 {
				t.Errorf("%d s behind: it goes on as life %d, %d above the last", behind, life, int64(life-now))
			}
		}
	}
}

// Two processes at one address renew in turns. Chance decides whether they end with one identity,
// but each renews at most 32 times soon after each other, and then once in 8 periods.
func TestTwoProcessesAtOneAddressRenewAtALimitedRate(t *testing.T) {
	for _, life := range []uint64{999, 1001, 2000} {
		w := newTown(t, 5)
		both := []*process{w.all[1], w.start(1, life)}
		for minutes := range uint64(20) {
			for _, p := range both {
				if got, most := p.Stats().Renewals, 1+32+minutes*60/8; got > most {
					t.Errorf("life %d: %d renewals in %d minutes, at most %d are allowed", life, got, minutes, most)
				}
			}
			w.run(time.Minute)
		}
	}
}
