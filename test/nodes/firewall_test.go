package nodes

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// A fullLink describes a member that writes more than its upload carries.
type fullLink struct {
	members, kilobits, valueSize int
	roundTrip                    time.Duration
}

func (l fullLink) String() string {
	return fmt.Sprintf("%d members, %d kbit, values of %d bytes, %v", l.members, l.kilobits, l.valueSize, l.roundTrip)
}

// run runs a test while the member writes. The test may block its TCP.
func (l fullLink) run(t *testing.T, test func(t *testing.T, writer *selkie.Node, block func())) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, simnet.Conditions{Latency: l.roundTrip / 2})
		seeds, at := nodetest.Seeds(parttest.Addr(0)), parttest.Addr(l.members-1)
		for i := range l.members - 1 {
			nodetest.Start(t, network, parttest.Addr(i), seeds)
			time.Sleep(37 * time.Millisecond)
		}
		writer := nodetest.Start(t, network, at, seeds)
		time.Sleep(20 * time.Second)

		network.Host(writer.Self().Addr()).Limit(kilobits(l.kilobits))
		ctx, stop := context.WithCancel(t.Context())
		var writing sync.WaitGroup
		defer writing.Wait()
		defer stop()
		writing.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				assert.Must(t, writer.Map("m").Set(strconv.Itoa(i), make([]byte, l.valueSize)))
				time.Sleep(time.Duration(l.valueSize) * time.Second / 30_000)
			}
		})
		test(t, writer, func() { nodetest.Cut(network, simnet.TCP, nodetest.Around(at)) })
	})
}

// timeToNameFirewall blocks the writer's TCP after it has written for a while, and returns how soon
// it reports that.
func (l fullLink) timeToNameFirewall(t *testing.T, after time.Duration) (took time.Duration) {
	l.run(t, func(t *testing.T, writer *selkie.Node, block func()) {
		stayWell(t, after, writer)
		block()
		began := time.Now()
		for ; nodetest.ProblemOf(writer, selkie.ProblemStreams) == "" && took < 3*noticeTime; took = time.Since(began) {
			time.Sleep(100 * time.Millisecond)
		}
	})
	return took
}

// busyRoundTrip is so long that a member counts as busy, and so short that its probes succeed.
const busyRoundTrip = 450 * time.Millisecond

func TestFirewallRaisedOnAFullLinkIsNamedInTime(t *testing.T) {
	t.Parallel()
	for l, most := range map[fullLink]time.Duration{
		{4, 256, 60_000, 20 * time.Millisecond}:  noticeTime,
		{4, 256, 60_000, 300 * time.Millisecond}: noticeTime + 5*300*time.Millisecond, // connections take their round trips
		{4, 512, 60_000, busyRoundTrip}:          2 * noticeTime,                      // a busy member may otherwise wait for a minute
	} {
		t.Run(l.String(), func(t *testing.T) {
			assert.AtMost(t, "time until the problem", l.timeToNameFirewall(t, 8*time.Second), most)
		})
	}
}

func TestFullLinkIsNotTakenForAFirewall(t *testing.T) {
	t.Parallel()
	long.Only(t)
	for _, l := range []fullLink{{4, 256, 60_000, 20 * time.Millisecond}, {4, 256, 60_000, busyRoundTrip}, {8, 256, 1000, busyRoundTrip}} {
		t.Run(l.String(), func(t *testing.T) {
			l.run(t, func(t *testing.T, writer *selkie.Node, _ func()) { stayWell(t, 90*time.Second, writer) })
		})
	}
}

// Many running transfers may fill a link, but not if none of them ever ends.
func TestConnectionsThatStallAreNamedWhileManyRequestsWaitForThem(t *testing.T) {
	t.Parallel()
	long.Only(t)
	nodetest.OnSimulatedLAN(t, 4, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		caller := nodes[3]
		network.Host(caller.Self().Addr()).Pause(time.Hour) // Connections still open, and datagrams still arrive.
		var calls sync.WaitGroup
		defer calls.Wait()
		for began := time.Now(); nodetest.ProblemOf(caller, selkie.ProblemStreams) == ""; time.Sleep(100 * time.Millisecond) {
			if time.Since(began) > 2*time.Minute {
				t.Fatal("the caller has not named the problem in two minutes")
			}
			calls.Go(func() { nodetest.AskWithin(5*time.Second, caller, nodes[0], make([]byte, 2000)) })
		}
	})
}
