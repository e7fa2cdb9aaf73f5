package nodes

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// These tests check that a short outage causes little further work, although first copies never
// wait.

func TestRequestsThatWaitThroughAnOutageCauseFewRepeatsAndThenAllSucceed(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const requests = 3000
	nodetest.OnSimulatedLAN(t, 3, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		nodetest.Receive(nodes[1], nodetest.Echo)
		assert.Must(t, nodetest.AskWithin(time.Second, nodes[0], nodes[1], nil))
		caller := network.Host(nodes[0].Self().Addr())
		before := caller.Sent()
		nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(parttest.Addr(1)))
		var calls sync.WaitGroup
		calls.Go(func() {
			assert.Must(t, atOnce(requests, func() error { return nodetest.AskWithin(time.Minute, nodes[0], nodes[1], nil) }))
		})
		time.Sleep(2 * time.Second)
		sent := caller.Sent().Since(before)
		assert.AtMost(t, "packets during the outage", sent.Packets, requests+100)
		assert.AtMost(t, "dials during the outage", sent.Dials, 20)

		network.Change(func(c *simnet.Conditions) { c.Cut = nil })
		began := time.Now()
		calls.Wait()
		assert.AtMost(t, "time after the outage", time.Since(began), time.Second)
		assert.AtMost(t, "dials", caller.Sent().Since(before).Dials, requests/10)
	})
}

// Rule R13.
func TestSteadyWriterSendsLittleToASilentMember(t *testing.T) {
	t.Parallel()
	const writes = 60
	nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		writer := network.Host(nodes[0].Self().Addr())
		fill(t, nodes[0].Map("first"), 1, 1)
		time.Sleep(time.Second)
		before := writer.Sent()
		nodetest.Cut(network, simnet.UDP|simnet.TCP, everyPath)
		for i := range writes {
			assert.Must(t, nodes[0].Map("m").Set(strconv.Itoa(i), []byte{1}))
			time.Sleep(25 * time.Millisecond)
		}
		assert.AtMost(t, "packets", writer.Sent().Since(before).Packets, writes*2/3)
		network.Change(func(c *simnet.Conditions) { c.Cut = nil })
		time.Sleep(2 * time.Second)
		assert.Equal(t, "entries", nodes[1].Stats().MapEntries, 1+writes)
	})
}

func TestBurstOfLargeRequestsOrAnswersSharesItsConnections(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const requests, size = 2000, 2000
	for _, sizes := range [][2]int{{size, 0}, {0, size}} { // of the question and the answer
		nodetest.OnSimulatedLAN(t, 2, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
			nodetest.Receive(nodes[1], func(m selkie.Message) { assert.Must(t, m.Respond(make([]byte, sizes[1]))) })
			before := network.Sent()
			assert.Must(t, atOnce(requests, func() error { return nodetest.AskWithin(10*time.Second, nodes[0], nodes[1], make([]byte, sizes[0])) }))
			assert.AtMost(t, "dials", network.Sent().Since(before).Dials, requests/8)
		})
	}
}

// These requests need most connections that a node allows, and have hardly the time to open one.
func TestSteadyLargeRequestsSucceedAgainAfterAnOutage(t *testing.T) {
	t.Parallel()
	long.Only(t)
	const perSecond, timeout = 600, 500 * time.Millisecond
	withMeteredLinks(t, 2, 150*time.Millisecond, func(t *testing.T, nodes []*selkie.Node, hosts []*simnet.Host) {
		nodetest.Receive(nodes[1], func(m selkie.Message) { m.Respond(nil) })
		var calls sync.WaitGroup
		ask := func(seconds int, failed *atomic.Int64) {
			for range perSecond * seconds {
				calls.Go(func() {
					if nodetest.AskWithin(timeout, nodes[0], nodes[1], make([]byte, 2000)) != nil {
						failed.Add(1)
					}
				})
				time.Sleep(time.Second / perSecond)
			}
		}
		var meanwhile, later atomic.Int64
		ask(2, &meanwhile)
		hosts[1].Pause(time.Second)
		ask(2, &meanwhile)
		ask(2, &later)
		calls.Wait()
		assert.Equal(t, "failures from a second after the outage on", later.Load(), 0)
	})
}
