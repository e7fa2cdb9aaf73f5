package delivery_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/node/delivery"
	"github.com/selkie-go/selkie/internal/simnet"
)

var plant = flag.Int("plant", 0, "the number of a bug in deliverybugs.txt, if the test is built with these")

func TestMain(m *testing.M) {
	flag.Parse()
	mutate.Plant(*plant)
	os.Exit(m.Run())
}

// A world is a cluster on a simulated network. Member 1 calls member 2, and member 0 is never cut
// off.
type world struct {
	t         *testing.T
	network   *simnet.Network
	nodes     []*selkie.Node
	configure []func(*selkie.Config)
	loads     atomic.Int32
}

func inWorld(t *testing.T, size int, test func(*world), configure ...func(*selkie.Config)) {
	t.Helper()
	configure = append(configure, nodetest.WithKeys(selkie.NewKey()))
	nodetest.OnSimulatedLAN(t, size, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		time.Sleep(time.Duration(2*size) * time.Second)
		test(&world{t: t, network: network, nodes: nodes, configure: configure})
	}, configure...)
}

func (w *world) host(i int) *simnet.Host { return w.network.Host(w.nodes[i].Self().Addr()) }

func (w *world) service(i int) *delivery.Service {
	return nodetest.Part[*delivery.Service](w.nodes[i])
}

// restart replaces a member with a new process at its address.
func (w *world) restart(i int) {
	at := w.nodes[i].Self().Addr().String()
	assert.Must(w.t, w.nodes[i].Close())
	time.Sleep(time.Millisecond) // The generation counts milliseconds.
	seeds := nodetest.Seeds(w.nodes[0].Self().Addr().String())
	w.nodes[i] = nodetest.Start(w.t, w.network, at, append(slices.Clone(w.configure), seeds)...)
}

// cut replaces the cuts of the network. isCut gets the numbers of the sender and the receiver.
func (w *world) cut(p simnet.Protocols, isCut func(from, to int) bool) {
	numbers := make(map[netip.AddrPort]int)
	for i, n := range w.nodes {
		numbers[n.Self().Addr()] = i
	}
	nodetest.Cut(w.network, p, func(from, to netip.AddrPort) bool {
		return isCut(numbers[from], numbers[to])
	})
}

const both = simnet.UDP | simnet.TCP

func nowhere(int, int) bool      { return false }
func everywhere(int, int) bool   { return true }
func between(from, to int) bool  { return from*to == 2 }
func outwards(from, to int) bool { return from == 1 && to == 2 }
func inwards(from, to int) bool  { return from == 2 && to == 1 }

// oneBridge separates the odd members from the even ones, apart from member 0.
func oneBridge(from, to int) bool { return from*to > 0 && from%2 != to%2 }

// A load is a steady series of calls from member 1 to member 2, which does not wait for answers.
type load struct {
	rate           int // This many calls begin in a second.
	size, answer   int // A call and its answer have this many bytes more than their number.
	areMessages    bool
	handler        time.Duration
	lasts, timeout time.Duration
}

// A result says what has become of a load.
type result struct {
	calls  int
	errors []error
	times  []time.Duration // These are the times of the successful calls, sorted.
	// The caller and all members besides the receiver have sent this traffic.
	ofCaller, ofOthers simnet.Traffic
}

func (r result) percentile(p int) time.Duration { return r.times[p*(len(r.times)-1)/100] }

// run makes the calls of a load. It fails the test if one arrives twice, has the wrong sender, gets
// the wrong answer, or arrives although its error denies that.
func (w *world) run(l load) (r result) {
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	topic := fmt.Sprint("load", w.loads.Add(1))
	r.calls = int(l.lasts * time.Duration(l.rate) / time.Second)
	arrivals := make([]atomic.Int32, r.calls)
	messages := w.nodes[2].Topic(topic).Receive(ctx)
	go func() {
		for m := range messages {
			count := arrivals[binary.BigEndian.Uint64(m.Payload)].Add(1)
			if count > 1 || m.From.Addr().AddrPort() != w.nodes[1].Self().Addr() {
				w.t.Errorf("arrival %d of a call names the sender %v", count, m.From)
			}
			time.AfterFunc(l.handler, func() { _ = m.Respond(padded(m.Payload[:8], l.answer)) })
		}
	}()
	callerBefore, othersBefore := w.traffic()
	var mu sync.Mutex
	var calls sync.WaitGroup
	var undelivered []int
	for i := range r.calls {
		calls.Go(func() {
			began := time.Now()
			err := w.call(ctx, topic, l, binary.BigEndian.AppendUint64(nil, uint64(i)))
			mu.Lock()
			defer mu.Unlock()
			if errors.Is(err, selkie.ErrNotDelivered) {
				undelivered = append(undelivered, i)
			}
			if err != nil {
				r.errors = append(r.errors, err)
			} else {
				r.times = append(r.times, time.Since(began))
			}
		})
		time.Sleep(time.Second / time.Duration(l.rate))
	}
	calls.Wait()
	for _, i := range undelivered {
		if arrivals[i].Load() > 0 {
			w.t.Errorf("call %d has arrived, although its error is ErrNotDelivered", i)
		}
	}
	slices.Sort(r.times)
	r.ofCaller, r.ofOthers = w.traffic()
	r.ofCaller = r.ofCaller.Since(callerBefore)
	r.ofOthers = r.ofOthers.Since(othersBefore)
	return r
}

func (w *world) call(ctx context.Context, topic string, l load, number []byte) error {
	ctx, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	from, to := w.nodes[1].Topic(topic), w.nodes[2].Self().ID
	if l.areMessages {
		return from.Send(ctx, to, padded(number, l.size))
	}
	answer, err := from.Request(ctx, to, padded(number, l.size))
	if err == nil && !bytes.Equal(answer, padded(number, l.answer)) {
		w.t.Errorf("the call %x has the answer %.16x", number, answer)
	}
	return err
}

// padded returns a number followed by size bytes that depend on it.
func padded(number []byte, size int) []byte {
	return append(slices.Clone(number), bytes.Repeat(number[7:], size)...)
}

func (w *world) traffic() (ofCaller, ofOthers simnet.Traffic) {
	ofCaller = w.host(1).Sent()
	return ofCaller, w.network.Sent().Since(ofCaller).Since(w.host(2).Sent())
}

// runWhole is like run, and also fails the test if a call fails.
func (w *world) runWhole(l load) result {
	w.t.Helper()
	r := w.run(l)
	if len(r.errors) > 0 {
		w.t.Fatalf("%d of %d calls of %+v fail: %v", len(r.errors), r.calls, l, r.errors[0])
	}
	assert.Must(w.t, w.service(2).Check())
	return r
}
