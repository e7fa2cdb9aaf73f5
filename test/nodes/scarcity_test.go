package nodes

import (
	"fmt"
	"net/netip"
	"strconv"
	"sync"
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
	"github.com/selkie-go/selkie/transport/mem"
)

// These tests check that narrow links and long paths cause no further work. With -v they print
// their figures.

// withMeteredLinks runs a test with a settled cluster whose paths have a round trip, and with the
// machines of its nodes.
func withMeteredLinks(t *testing.T, size int, roundTrip time.Duration, test func(*testing.T, []*selkie.Node, []*simnet.Host)) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, simnet.Conditions{Latency: roundTrip / 2})
		var nodes []*selkie.Node
		var hosts []*simnet.Host
		for i := range size {
			n := nodetest.Start(t, network, parttest.Addr(i), nodetest.Seeds(parttest.Addr(0)))
			nodes, hosts = append(nodes, n), append(hosts, network.Host(n.Self().Addr()))
			time.Sleep(37 * time.Millisecond)
		}
		time.Sleep(20 * time.Second)
		test(t, nodes, hosts)
		nodetest.WantCalm(t, nodes)
	})
}

// kilobits returns the resources of a machine with an upload of so many kbit/s.
func kilobits(rate int) simnet.Resources { return simnet.Resources{Rate: rate * simnet.Kilobit} }

func TestFigureOfANarrowUpload(t *testing.T) {
	t.Parallel()
	long.Only(t)
	size := scaled(12, 30)
	for _, c := range []struct {
		name          string
		kilobits      int
		roundTrip     time.Duration
		writes, bytes int
		pause         time.Duration
		mostCopies    float64
	}{
		{"one large value", 512, 40 * time.Millisecond, 1, 60_000, 0, 1.3},
		{"one large value on a long path", 256, 300 * time.Millisecond, 1, 60_000, 0, 1.3},
		{"a burst of small values", 512, 40 * time.Millisecond, 200, 1000, 0, 1.3},
		{"more small values than the link carries", 256, 40 * time.Millisecond, 60, 1000, 200 * time.Millisecond, 1.5},
	} {
		t.Run(c.name, func(t *testing.T) {
			withMeteredLinks(t, size, c.roundTrip, func(t *testing.T, nodes []*selkie.Node, hosts []*simnet.Host) {
				hosts[1].Limit(kilobits(c.kilobits))
				began, before := time.Now(), hosts[1].Sent()
				for i := range c.writes {
					assert.Must(t, nodes[1].Map("m").Set(strconv.Itoa(i), make([]byte, c.bytes)))
					time.Sleep(c.pause)
				}
				needed := (size - 1) * c.writes * c.bytes
				least := time.Duration(needed/(c.kilobits*simnet.Kilobit)) * time.Second
				for time.Sleep(time.Second); nodes[1].Stats().PendingWrites > 0 && time.Since(began) < 3*least; {
					time.Sleep(time.Second / 4)
				}
				// The upload is idle while a connection opens, while the members greet, and while
				// the confirmation returns.
				sent := hosts[1].Sent().Since(before)
				idle := time.Duration(sent.Dials) * c.roundTrip * 5 / 2
				assert.AtMost(t, "time", time.Since(began), least*3/2+idle)
				copies := float64(sent.Payload) / float64(needed)
				if t.Logf("%.2f copies for each member", copies); copies > c.mostCopies {
					t.Errorf("the writer has sent %.2f copies for each member, want at most %.1f", copies, c.mostCopies)
				}
			})
		})
	}
}

// From 20 callers on, a probe over a stream waits for more than a second behind their transfers.
func TestLargeRequestsThroughANarrowUploadAreSentOnce(t *testing.T) {
	t.Parallel()
	const size = 50_000
	for _, callers := range []int{20, 21, 32} {
		t.Run(strconv.Itoa(callers), func(t *testing.T) {
			withMeteredLinks(t, 5, 40*time.Millisecond, func(t *testing.T, nodes []*selkie.Node, hosts []*simnet.Host) {
				for _, n := range nodes[1:] {
					nodetest.Receive(n, func(m selkie.Message) { assert.Must(t, m.Respond(nil)) })
				}
				hosts[0].Limit(kilobits(256))
				before := hosts[0].Sent()
				timeout := time.Duration(callers) * 3 * time.Second
				var turn atomic.Int64
				assert.Must(t, atOnce(callers, func() error {
					return nodetest.AskWithin(timeout, nodes[0], nodes[1+turn.Add(1)%4], make([]byte, size))
				}))
				assert.AtMost(t, "bytes", hosts[0].Sent().Since(before).Payload, callers*size*11/10)
			})
		})
	}
}

// Together these take much longer than a connection is given at first.
func TestTransfersThatShareANarrowUploadForMinutesAreSentOnce(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const callers, size = 12, 500_000
	for sender, sizes := range [][2]int{{size, 0}, {0, size}} { // of the question and the answer
		withMeteredLinks(t, 3, 40*time.Millisecond, func(t *testing.T, nodes []*selkie.Node, hosts []*simnet.Host) {
			nodetest.Receive(nodes[1], func(m selkie.Message) { assert.Must(t, m.Respond(make([]byte, sizes[1]))) })
			hosts[sender].Limit(kilobits(256))
			before := hosts[sender].Sent()
			assert.Must(t, atOnce(callers, func() error { return nodetest.AskWithin(5*time.Minute, nodes[0], nodes[1], make([]byte, sizes[0])) }))
			assert.AtMost(t, "bytes", hosts[sender].Sent().Since(before).Payload, callers*size*11/10)
		})
	}
}

func TestSyncDoesNotWaitForAllCopiesOfAnEarlierWrite(t *testing.T) {
	t.Parallel()
	withMeteredLinks(t, 12, 40*time.Millisecond, func(t *testing.T, nodes []*selkie.Node, hosts []*simnet.Host) {
		hosts[1].Limit(kilobits(512))
		for i, size := range []int{60_000, 1, 60_000} {
			began := time.Now()
			assert.Must(t, nodes[1].Map("m").Set(strconv.Itoa(i), make([]byte, size)))
			assert.Must(t, nodes[1].Sync(t.Context()))
			assert.AtMost(t, "Sync", time.Since(began), 2500*time.Millisecond)
		}
		time.Sleep(time.Minute)
	})
}

func TestLeaveThroughANarrowUploadSendsItsWritesOnce(t *testing.T) {
	t.Parallel()
	withMeteredLinks(t, 2, 40*time.Millisecond, func(t *testing.T, nodes []*selkie.Node, hosts []*simnet.Host) {
		hosts[1].Limit(kilobits(512))
		before := hosts[1].Sent()
		fill(t, nodes[1].Map("m"), 2, 40_000)
		assert.Must(t, nodes[1].Leave(t.Context()))
		assert.Equal(t, "entries", nodes[0].Stats().MapEntries, 2)
		assert.AtMost(t, "bytes", hosts[1].Sent().Since(before).Payload, 90_000)
		err := nodes[1].Join(t.Context(), parttest.Addr(0))
		assert.Must(t, err)
		time.Sleep(5 * time.Second)
	})
}

func TestSlowHandlersNeitherCauseRepeatsNorHoldUpOtherRequests(t *testing.T) {
	t.Parallel()
	const callers, size, work = 200, 1000, 100 * time.Millisecond
	withMeteredLinks(t, 2, 2*time.Millisecond, func(t *testing.T, nodes []*selkie.Node, hosts []*simnet.Host) {
		nodetest.Receive(nodes[1], func(m selkie.Message) { time.AfterFunc(work, func() { m.Respond(nil) }) })
		began, before := time.Now(), hosts[0].Sent()
		assert.Must(t, atOnce(callers, func() error { return nodetest.AskWithin(time.Minute, nodes[0], nodes[1], make([]byte, size)) }))
		assert.AtMost(t, "time", time.Since(began), work+30*time.Millisecond)
		assert.AtMost(t, "bytes", hosts[0].Sent().Since(before).Payload, callers*size*13/10)
	})
}

func TestFirewallIsNamedWhileWritesFillTheLink(t *testing.T) {
	t.Parallel()
	for kind, blocked := range map[selkie.ProblemKind]simnet.Protocols{selkie.ProblemDatagrams: simnet.UDP, selkie.ProblemStreams: simnet.TCP} {
		nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, _ []*selkie.Node) {
			nodetest.Cut(network, blocked, nodetest.Into(parttest.Addr(3)))
			writer := nodetest.Start(t, network, parttest.Addr(3), nodetest.Seeds(parttest.Addr(0)), nodetest.WithUpload(64<<10))
			for i := range int(noticeTime / time.Second) {
				assert.Must(t, writer.Map("m").Set(strconv.Itoa(i), make([]byte, 20_000)))
				time.Sleep(time.Second)
			}
			if nodetest.ProblemOf(writer, kind) == "" {
				t.Errorf("the problems are %v, want %s", writer.Problems(), kind)
			}
			time.Sleep(20 * time.Second)
		})
	}
}

func TestLostMessageIsRepeatedWhileLargeOnesWait(t *testing.T) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		countMessages(nodes[1])
		countMessages(nodes[2])
		var large sync.WaitGroup
		defer large.Wait()
		for range 20 {
			large.Go(func() { assert.Must(t, nodes[0].Send(t.Context(), nodes[1].Self().ID, make([]byte, 60_000))) })
		}
		time.Sleep(time.Second)
		began := time.Now()
		nodetest.Cut(network, simnet.UDP, func(_, _ netip.AddrPort) bool { return time.Now().Equal(began) })
		assert.Must(t, nodes[0].Send(t.Context(), nodes[2].Self().ID, nil))
		assert.AtMost(t, "time of the small message", time.Since(began), 100*time.Millisecond)
	}, nodetest.WithUpload(64<<10))
}

func TestManyRequestsGetThroughWithoutDatagrams(t *testing.T) {
	t.Parallel()
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		nodetest.Receive(nodes[1], nodetest.Echo)
		network.Change(func(n *mem.Network) { n.Lost = func(_, _ netip.AddrPort) bool { return true } })
		fill(t, nodes[0].Map("m"), 1, 1) // its losses shrink the window
		time.Sleep(time.Second)
		assert.Must(t, atOnce(500, func() error { return nodetest.AskWithin(3*time.Second, nodes[0], nodes[1], make([]byte, 1000)) }))
	})
}

func TestMemberWithANarrowUploadDoesNotDelayWritesToOthers(t *testing.T) {
	t.Parallel()
	long.Only(t)
	withMeteredLinks(t, 8, 2*time.Millisecond, func(t *testing.T, nodes []*selkie.Node, hosts []*simnet.Host) {
		hosts[7].Limit(kilobits(256))
		fill(t, nodes[7].Map("slow"), 4, 50_000)
		fill(t, nodes[0].Map("m"), 100, 10_000)
		assert.AtMost(t, "1 MB", timeUntil(nodes[:7], 0, func(n *selkie.Node) bool {
			_, ok := n.Map("m").Get("99")
			return ok
		}), time.Second)
		time.Sleep(time.Minute)
	})
}

func TestFigureOfALongPath(t *testing.T) {
	t.Parallel()
	long.Only(t)
	payload := make([]byte, 1000)
	for name, send := range map[string]func(from, to *selkie.Node, i int) error{
		"write":     func(from, _ *selkie.Node, i int) error { return from.Map("m").Set(strconv.Itoa(i), payload) },
		"broadcast": func(from, _ *selkie.Node, _ int) error { return from.Broadcast(payload) },
		"request":   func(from, to *selkie.Node, _ int) error { return nodetest.AskWithin(time.Minute, from, to, payload) },
	} {
		var bytes, dials [2]int
		for i, roundTrip := range []time.Duration{time.Millisecond, 300 * time.Millisecond} {
			withMeteredLinks(t, 5, roundTrip, func(t *testing.T, nodes []*selkie.Node, hosts []*simnet.Host) {
				for _, n := range nodes[1:] {
					nodetest.Receive(n, nodetest.Echo)
				}
				before := hosts[0].Sent()
				for k := range 20 {
					next := time.Now().Add(time.Second)
					assert.Must(t, send(nodes[0], nodes[1+k%4], k))
					time.Sleep(time.Until(next))
				}
				sent := hosts[0].Sent().Since(before)
				bytes[i], dials[i] = sent.Payload, sent.Dials
			})
		}
		t.Logf("a %s takes %.2f times the bytes of a LAN", name, float64(bytes[1])/float64(bytes[0]))
		assert.AtMost(t, fmt.Sprint("bytes of 20 ", name, "s"), bytes[1], bytes[0]*12/10)
		assert.AtMost(t, "dials", dials[1], dials[0]+1)
	}
}
