package delivery_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/transport/tcp"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed")
	seedCount = flag.Uint64("seeds", long.Pick[uint64](2, 6), "the number of seeds")
)

// Each seed runs several loads under changing faults. Member 0 always reaches the caller and the
// receiver, so every call must be answered unless one of them is declared down. No call may arrive
// twice in any case.
func TestCallsArriveOnceAndAreAnsweredWhileAPathExists(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			var configure []func(*selkie.Config)
			if random.IntN(4) == 0 {
				configure = append(configure, nodetest.OverTCP(t, tcp.Config{}))
			}
			inWorld(t, 4+random.IntN(3), func(w *world) { w.runSeed(random) }, configure...)
		})
	}
}

func pick[T any](random *rand.Rand, all ...T) T { return all[random.IntN(len(all))] }

func (w *world) runSeed(random *rand.Rand) {
	const lasts = 12 * time.Second
	if random.IntN(3) == 0 {
		w.service(random.IntN(3)).RefusePipes()
	}
	caller, receiver := w.nodes[1].Self().ID, w.nodes[2].Self().ID
	var loads sync.WaitGroup
	for range 1 + random.IntN(3) {
		l := load{
			rate: pick(random, 2, 50, 400), areMessages: random.IntN(4) == 0,
			size: pick(random, 0, 0, 1200+random.IntN(200), 5000), answer: pick(random, 0, 0, 1200+random.IntN(200), 5000),
			handler: pick(random, 0, 0, 20*time.Millisecond, time.Second),
			lasts:   lasts, timeout: 30 * time.Second,
		}
		if l.rate < 400 {
			l.size = pick(random, l.size, 40_000)
			l.answer = pick(random, l.answer, 40_000)
		}
		loads.Go(func() {
			for _, err := range w.run(l).errors {
				wasDown := w.nodes[1].Self().ID != caller || w.nodes[2].Self().ID != receiver
				if !wasDown || !errors.Is(err, selkie.ErrNotMember) {
					w.t.Errorf("a call of %+v fails: %v", l, err)
					return
				}
			}
		})
	}
	for end := time.Now().Add(lasts); time.Now().Before(end); {
		w.addFault(random)
		time.Sleep(pick(random, 50*time.Millisecond, 400*time.Millisecond, time.Second, 4*time.Second))
	}
	loads.Wait()
}

func (w *world) addFault(random *rand.Rand) {
	switch random.IntN(6) {
	case 0:
		w.t.Log("the connections are reset")
		w.network.ResetConnections()
	case 1:
		loss := pick(random, 0, 0.002, 0.02)
		w.t.Log("the loss is", loss)
		w.network.Change(func(c *simnet.Conditions) { c.DatagramLoss, c.SegmentLoss = loss, loss/10 })
	case 2:
		w.t.Log("a possible relay restarts")
		w.restart(3)
	default:
		cuts := []func(from, to int) bool{nowhere, between, outwards, inwards, oneBridge}
		protocols, i := pick(random, both, both, simnet.UDP, simnet.TCP), random.IntN(len(cuts))
		w.t.Log("cut", i, "blocks the protocols", protocols)
		w.cut(protocols, cuts[i])
	}
}
