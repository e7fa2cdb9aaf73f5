package voting

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/mutate"
)

var (
	first = flag.Uint64("first", 1, "the first seed")
	seeds = flag.Uint64("seeds", uint64(long.Pick(2, 40)), "the number of seeds")
	plant = flag.Int("plant", 0, "the number of a bug in tablebugs.txt, if the test is built with these (see .ci/sim)")
)

func TestNoHostAnswersWithAnOldValue(t *testing.T) {
	mutate.Plant(*plant)
	for seed := *first; seed < *first+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { newWorld(t, seed).live() })
	}
}

func TestASeedRepeatsExactly(t *testing.T) {
	once, again := newWorld(t, *first), newWorld(t, *first)
	once.live()
	again.live()
	assert.Equal(t, "the second run", again.log, once.log)
	assert.Equal(t, "its values", again.values, once.values)
}

// live draws the faults of a run. Afterwards an operator mends the network and removes the dead
// hosts, and all others must then serve.
func (w *world) live() {
	w.do("start", strings.Split("abcde", "")[:2+w.random.IntN(4)]...)
	w.run(5 * time.Second)
	for range 16 {
		w.disturb()
		pauses := []time.Duration{0, stepTime, stepTime, 2 * time.Second, 6 * time.Second, 30 * time.Second}
		w.run(pauses[w.random.IntN(len(pauses))])
	}
	w.do("heal")
	w.run(leaveTime)
	w.do("start", "z")
	w.removeDeadHosts()
	w.run(time.Minute)
	if len(w.servers()) != len(w.running()) && !w.t.Failed() {
		w.t.Errorf("only %v serve after:\n%s", w.servers(), strings.Join(w.log, "\n"))
	}
}

func (w *world) disturb() {
	var victims []string
	for _, h := range w.running() {
		if w.random.IntN(3) == 0 {
			victims = append(victims, h.name)
		}
	}
	switch choice := w.random.IntN(13); choice {
	case 0, 1, 2, 3, 4:
		w.do([]string{"crash", "vanish", "refuse", "partition", "leave"}[choice], victims...)
	case 5:
		w.do("refuse", victims...)
		w.run(2 * stepTime)
		w.restartThoseThatCanReachEachOther()
	case 6:
		w.do("start", string(rune('a'+w.random.IntN(7))))
	case 7:
		w.do("start", victims...)
	case 8:
		w.removeDeadHosts()
	case 9:
		w.loss = 0.3 * w.random.Float64()
		w.logf("a share of %.2f is lost", w.loss)
	case 10:
		w.do("partition", victims...)
		w.run(30 * time.Second)
		w.deployTheOtherSide()
	default:
		w.do("heal")
	}
}

// restartThoseThatCanReachEachOther replaces the hosts that may just have gone on without those
// that refuse connections, and mends the network.
func (w *world) restartThoseThatCanReachEachOther() {
	for _, h := range slices.DeleteFunc(w.running(), func(h *host) bool { return h.refuses }) {
		w.do("start", h.name)
	}
	w.do("heal")
}

// deployTheOtherSide replaces the hosts that no partition has cut off, one after another.
func (w *world) deployTheOtherSide() {
	for _, h := range slices.DeleteFunc(w.running(), func(h *host) bool { return h.side != 0 }) {
		w.do("start", h.name)
		w.run(5 * time.Second)
	}
}

func (w *world) removeDeadHosts() {
	for _, h := range w.hosts {
		if !h.isRunning && h.ended == Unknown {
			w.do("remove", h.name)
		}
	}
}
