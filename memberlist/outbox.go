package memberlist

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

// An outbox writes datagrams without blocking, though the transport of a program may open a
// connection for each. Probes are written at once. Gossip and broadcasts take turns, as in the
// original: if the transport does one thing at a time, a probe finds only one of them ahead.
type outbox struct {
	network *network
	turns   worker
	gossip  bundles
	queued  [numTraffic]atomic.Int32 // that wait for their turn

	took [numTraffic]atomic.Int64 // how long the last good write took

	mu        sync.Mutex
	writing   map[lane]int
	postponed map[lane][]func()
	total     [numTraffic]int
}

// traffic is a kind of datagram. Each kind has limits of its own.
type traffic int

const (
	probeTraffic traffic = iota // pings, acks and nacks
	gossipTraffic
	broadcastTraffic
	numTraffic
)

// A lane is one kind of traffic to one address.
type lane struct {
	traffic traffic
	addr    string
}

// Limits of the outbox, in datagrams.
const (
	maxInLane  = 64   // in the transport
	maxWriting = 1024 // in the transport, of one kind
	maxTurns   = 256  // that wait for their turn
)

var errCongested = errors.New("too many wait for the transport")

func isProbe(m mlwire.Message) bool {
	return m.Kind == mlwire.Ping || m.Kind == mlwire.IndirectPing || m.Kind == mlwire.Ack || m.Kind == mlwire.Nack
}

// send sends a message or compound of the protocol. It calls done once with the result, perhaps
// before it returns. Failures are logged.
func (o *outbox) send(ctx context.Context, to target, content []byte, done func(error)) {
	if o.writeNow(to, content, done) {
		return
	}
	messages, _ := new(mlwire.Layers).ParseDatagram(nil, content)
	if slices.ContainsFunc(messages, isProbe) {
		o.start(probeTraffic, to, bytes.Clone(content), done)
		return
	}
	parts := make([][]byte, len(messages))
	for i := range messages {
		parts[i] = messages[i].Append(nil)
	}
	if b := o.gossip.add(to, o.network.config.room(), parts, done); b != nil {
		o.queue(ctx, gossipTraffic, to, func() []byte { return o.gossip.close(to, b) }, b.done)
	}
}

// broadcast sends a content that is combined with no other, and returns after its turn. It keeps
// the content.
func (o *outbox) broadcast(ctx context.Context, to target, content []byte) {
	if ignore := func(error) {}; !o.writeNow(to, content, ignore) {
		o.queue(ctx, broadcastTraffic, to, func() []byte { return content }, ignore)
		<-o.turns.drained()
	}
}

// rush is broadcast without waiting for a turn or for the write.
func (o *outbox) rush(to target, content []byte, done func(error)) {
	if !o.writeNow(to, content, done) {
		o.start(broadcastTraffic, to, content, done)
	}
}

// writeNow reports whether a content could be dealt with at once.
func (o *outbox) writeNow(to target, content []byte, done func(error)) bool {
	socket, isUDP := o.network.transport.(*NetTransport)
	if !isUDP {
		return false
	}
	data, err := o.network.datagram(to, content)
	if err == nil {
		if err = socket.tryWrite(data, to.Addr); isBufferFull(err) {
			return false
		}
		for kind := range o.took {
			o.took[kind].Store(0)
		}
		count(o.network.config.MetricLabels, len(data), "udp", "sent")
	}
	o.finish(to, err, done)
	return true
}

// queue takes a content in its turn, and writes it. The turn ends after ProbeTimeout, or at once if
// an earlier write to the address is overdue, so that a dead member does not stop the gossip to
// others.
func (o *outbox) queue(ctx context.Context, kind traffic, to target, take func() []byte, done func(error)) {
	refuse := func() {
		take()
		o.finish(to, errCongested, done)
	}
	o.queued[kind].Add(1)
	if !o.turns.add(maxTurns, func() {
		o.queued[kind].Add(-1)
		if kind == gossipTraffic && o.isWriting(kind, to) {
			if !o.postpone(lane{kind, to.Addr}, func() { o.queue(ctx, kind, to, take, done) }) {
				refuse()
			}
			return
		}
		isOverdue := o.isWriting(gossipTraffic, to) || o.isWriting(broadcastTraffic, to)
		if ended := o.start(kind, to, take(), done); !isOverdue {
			select {
			case <-ended:
			case <-ctx.Done():
			case <-time.After(o.network.config.patience()):
			}
		}
	}) {
		if o.queued[kind].Add(-1); ctx.Err() == nil {
			refuse()
		}
	}
}

// postpone calls resume when a lane is empty, and reports false if too many wait for that. Gossip
// waits here, where it can be combined, and not in the transport, where it would be ahead of
// probes.
func (o *outbox) postpone(l lane, resume func()) bool {
	o.mu.Lock()
	isEmpty, hasRoom := o.writing[l] == 0, len(o.postponed[l]) < maxInLane
	if !isEmpty && hasRoom {
		o.postponed[l] = append(o.postponed[l], resume)
	}
	o.mu.Unlock()
	if isEmpty {
		resume()
	}
	return hasRoom
}

// patience returns how long a write may take before others go on without it.
func (c *Config) patience() time.Duration {
	return clamp(c.ProbeTimeout, 100*time.Millisecond, 5*time.Second)
}

// start writes a content on a goroutine. The channel is closed when that has ended.
func (o *outbox) start(kind traffic, to target, content []byte, done func(error)) <-chan struct{} {
	l := lane{kind, to.Addr}
	if !o.enter(l) {
		o.finish(to, errCongested, done)
		return closedChannel()
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		began := time.Now()
		err := o.network.write(to, content)
		if err == nil {
			o.took[kind].Store(int64(time.Since(began)))
		}
		o.exit(l)
		o.finish(to, err, done)
	}()
	return ended
}

func (o *outbox) finish(to target, err error, done func(error)) {
	if err != nil {
		o.network.log.printf("ERR", "Failed to send packet to %q: %v", &to.Address, err)
	}
	done(err)
}

func (o *outbox) enter(l lane) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.writing[l] == maxInLane || o.total[l.traffic] == maxWriting {
		return false
	}
	o.writing[l]++
	o.total[l.traffic]++
	return true
}

func (o *outbox) exit(l lane) {
	var postponed []func()
	o.mu.Lock()
	o.total[l.traffic]--
	if o.writing[l]--; o.writing[l] == 0 {
		postponed = o.postponed[l]
		delete(o.writing, l)
		delete(o.postponed, l)
	}
	o.mu.Unlock()
	for _, resume := range postponed {
		resume()
	}
}

func (o *outbox) isWriting(kind traffic, to target) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.writing[lane{kind, to.Addr}] > 0
}

// isSlow reports whether each datagram takes a noticeable part of the time of a probe.
func (o *outbox) isSlow() bool {
	return time.Duration(max(o.took[probeTraffic].Load(), o.took[gossipTraffic].Load())) > o.network.config.ProbeTimeout/16
}

func (o *outbox) isBusy(kind traffic) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.total[kind] > 0
}
