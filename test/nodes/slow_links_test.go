package nodes

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestLeaveWaitsForAnswersThatAreBeingDownloaded(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for callers, rate := range map[int]int{1: 700 << 10, 20: 12 << 20} {
		nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, _ *simnet.Network, nodes []*selkie.Node) {
			left, answered := make(chan error, 1), 0
			nodetest.Receive(nodes[1], func(m selkie.Message) {
				assert.Must(t, m.Respond(make([]byte, 1<<20)))
				if answered++; answered == callers {
					left <- errors.Join(nodes[1].Leave(t.Context()), nodes[1].Close())
				}
			})
			assert.Must(t, atOnce(callers, func() error { return nodetest.AskWithin(time.Minute, nodes[0], nodes[1], nil) }))
			assert.Must(t, <-left)
		}, nodetest.WithUpload(rate))
	}
}

func TestAnswersAreKeptWhileTheyAreDownloaded(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, _ *simnet.Network, nodes []*selkie.Node) {
		answer := make([]byte, 1<<20)
		nodetest.Receive(nodes[1], func(m selkie.Message) { assert.Must(t, m.Respond(answer)) })
		assert.Must(t, atOnce(30, func() error { return nodetest.AskWithin(time.Minute, nodes[0], nodes[1], nil) }))
	}, nodetest.WithUpload(1<<20))
}

func TestLeaveUnderRequestsLosesNoAcceptedAnswer(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 2, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node) {
		var accepted, arrived atomic.Int64
		nodetest.Receive(nodes[1], func(m selkie.Message) {
			if time.Sleep(time.Millisecond); m.Respond(make([]byte, 5000)) == nil {
				accepted.Add(1)
			}
		})
		left := make(chan error, 1)
		time.AfterFunc(time.Second/4, func() { left <- nodes[1].Leave(t.Context()) })
		assert.WantError(t, "the last requests", atOnce(16, func() (err error) {
			for err == nil {
				if err = nodetest.AskWithin(time.Minute, nodes[0], nodes[1], nil); err == nil {
					arrived.Add(1)
				}
			}
			return err
		}), selkie.ErrNotMember)
		assert.Must(t, <-left)
		time.Sleep(time.Second)
		assert.Equal(t, "answers", arrived.Load(), accepted.Load())
	})
}

func TestRespondFailsAfterLeave(t *testing.T) {
	t.Parallel()
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		responded := make(chan error, 1)
		nodetest.Receive(b, func(m selkie.Message) { responded <- errors.Join(b.Leave(t.Context()), m.Respond(nil)) })
		_ = nodetest.AskWithin(time.Minute, a, b, nil)
		assert.WantError(t, "Respond", <-responded, swim.ErrLeft)
	})
}

func TestDeadlineAllowsForTheUploadOfTheQuestion(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, _ *simnet.Network, nodes []*selkie.Node) {
		want := time.Now().Add(3 * time.Second)
		nodetest.Receive(nodes[1], func(m selkie.Message) {
			got, _ := m.Deadline()
			assert.AtMost(t, "the error of the deadline", got.Sub(want).Abs(), 50*time.Millisecond)
			assert.Must(t, m.Respond(nil))
		})
		assert.Must(t, nodetest.AskWithin(time.Until(want), nodes[0], nodes[1], make([]byte, 1<<20)))
	}, nodetest.WithUpload(512<<10))
}

func TestSlowStreamsCarryEverythingWithoutDatagrams(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		got := countMessages(nodes[1])
		nodetest.Cut(network, simnet.UDP, everyPath)
		fill(t, nodes[0].Map("m"), 500, 1000)
		for range 500 {
			assert.Must(t, nodes[0].Broadcast(make([]byte, 1000)))
		}
		time.Sleep(20 * time.Second)
		assert.Equal(t, "entries and broadcasts", []int{nodes[1].Stats().MapEntries, int(got.Load())}, []int{500, 500})
	}, nodetest.WithUpload(100<<10))
}

func TestMapsAreCopiedAtTheSpeedOfALongPath(t *testing.T) {
	t.Parallel()
	for _, hasStreams := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			network := simnet.New(1, simnet.Conditions{Latency: 50 * time.Millisecond})
			seed := nodetest.Start(t, network, parttest.Addr(0))
			if hasStreams {
				network.Host(seed.Self().Addr()).Limit(simnet.Resources{Rate: 128 << 10})
			} else {
				nodetest.Cut(network, simnet.TCP, everyPath)
			}
			fill(t, seed.Map("m"), 2000, 1000)
			time.Sleep(10 * time.Second)
			n, began := nodetest.Start(t, network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0))), time.Now()
			for n.Stats().MapEntries < 2000 && time.Since(began) < time.Minute {
				time.Sleep(time.Second / 10)
			}
			assert.AtMost(t, "copying 2 MB", time.Since(began), map[bool]time.Duration{true: 20, false: 12}[hasStreams]*time.Second)
			time.Sleep(time.Second)
		})
	}
}

func TestPayloadThatWasRefusedForCertainDoesNotArrive(t *testing.T) {
	t.Parallel()
	for wait := receiveGrace - 300*time.Millisecond; wait < receiveGrace+300*time.Millisecond; wait += 100 * time.Millisecond {
		nodetest.OnLAN(t, 2, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
			network.Change(func(n *mem.Network) { n.Latency = 150 * time.Millisecond })
			var got atomic.Int64
			time.AfterFunc(wait, func() { nodetest.Receive(nodes[1], func(selkie.Message) { got.Add(1) }) })
			err := nodes[0].Send(t.Context(), nodes[1].Self().ID, nil)
			if time.Sleep(5 * time.Second); (err == nil) != (got.Load() == 1) || errors.Is(err, selkie.ErrUnconfirmed) {
				t.Errorf("Receive begins after %v and gets %d messages; Send returns %v", wait, got.Load(), err)
			}
		})
	}
}

func TestLargeSendEndsWhenItsMemberIsDown(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		countMessages(nodes[1])
		time.AfterFunc(time.Second, func() { nodetest.Cut(network, simnet.UDP|simnet.TCP, everyPath) })
		began := time.Now()
		assert.WantError(t, "Send", nodes[0].Send(t.Context(), nodes[1].Self().ID, make([]byte, 1<<20)), selkie.ErrNotMember)
		assert.AtMost(t, "its time", time.Since(began), 40*time.Second)
		time.Sleep(time.Second)
	}, nodetest.WithUpload(16<<10))
}
