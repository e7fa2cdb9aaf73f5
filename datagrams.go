package selkie

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

// datagrams sends and receives through the transport. The loop calls all methods except read.
type datagrams struct {
	transport Transport
	envelope  envelope
	log       *slog.Logger
	inbox     *inbox
	sealed    []byte // memory of send

	received, receivedBytes  atomic.Uint64
	sent, sentBytes, refused uint64 // refused: by the transport
}

func newDatagrams(transport Transport, envelope envelope, log *slog.Logger) *datagrams {
	return &datagrams{transport: transport, envelope: envelope, log: log, inbox: newInbox()}
}

// maxDatagram is the most bytes of a datagram.
const maxDatagram = 65535

// box returns the encryption of our datagrams. It is nil without a key; then anybody can have sent the
// packets that we receive.
func (d *datagrams) box() *sealed.Box[swim.Addr] {
	if e, ok := d.envelope.(*sealedEnvelope); ok {
		return e.box
	}
	return nil
}

// streamSecrets returns the secrets of our streams. Without a key, streams are sealed with the name of
// the cluster, so that there is one format, and damage is noticed.
func (d *datagrams) streamSecrets(cluster string) *sealed.Streams {
	if box := d.box(); box != nil {
		return box.Streams()
	}
	return sealed.OpenStreams(cluster)
}

// read puts datagrams with payloads of at most maxPayload bytes into the inbox, until the
// transport ends or done is closed.
func (d *datagrams) read(maxPayload int, done <-chan struct{}) {
	// The buffer has one byte more, so that a truncated datagram can be recognised.
	b := make([]byte, min(maxDatagram, maxPayload+d.envelope.overhead())+1)
	for {
		size, from, err := d.transport.ReadFrom(b)
		if err != nil {
			if !errors.Is(err, net.ErrClosed) {
				d.log.Error("receiving ended", "error", err)
			}
			return
		}
		d.received.Add(1)
		d.receivedBytes.Add(uint64(size))
		p := received{memory.Get().(*[]byte), from}
		*p.data = append((*p.data)[:0], b[:size]...)
		if !d.inbox.put(p, done) {
			return
		}
	}
}

// open takes the payload out of a datagram, and sends the reply of the envelope if there is one.
func (d *datagrams) open(p received) (unwrapped, error) {
	u, err := d.envelope.unwrap(*p.data, p.from)
	if u.reply != nil {
		d.write(u.reply, u.to)
	}
	return u, err
}

// send sends a payload in an envelope.
func (d *datagrams) send(to ID, channel uint8, payload []byte) {
	d.sealed = d.envelope.wrap(d.sealed[:0], to, channel, payload)
	d.write(d.sealed, to.Addr().AddrPort())
}

func (d *datagrams) write(datagram []byte, to netip.AddrPort) {
	if err := d.transport.WriteTo(datagram, to); err != nil {
		d.refused++
		d.log.Debug("not sent", "to", to, "error", err)
		return
	}
	d.sent++
	d.sentBytes += uint64(len(datagram))
}

// A received is a datagram on its way to the loop.
type received struct {
	data *[]byte // from memory
	from netip.AddrPort
}

// memory is for received datagrams. All nodes of a process share it, because only a few are on
// their way at a time.
var memory = sync.Pool{New: func() any { return new([]byte) }}

const (
	// maxWaiting is how many datagrams may wait for the loop. Others wait in the transport.
	maxWaiting = 1024
	// keptWaiting is the capacity that the inbox keeps. It needs more only when many members join at once,
	// or after a pause.
	keptWaiting = 32
)

// An inbox has the datagrams that wait for the loop. Its memory grows with them. The system drops
// datagrams if the inbox is full.
type inbox struct {
	wake chan struct{} // a signal that a datagram waits
	room chan struct{} // gets a signal when no datagram waits

	mu      sync.Mutex
	waiting []received

	taken []received // memory of take
}

func newInbox() *inbox {
	return &inbox{wake: make(chan struct{}, 1), room: make(chan struct{}, 1)}
}

// put adds a datagram. It waits for room, and returns false if done is closed first.
func (i *inbox) put(p received, done <-chan struct{}) bool {
	for {
		i.mu.Lock()
		full := len(i.waiting) >= maxWaiting
		if !full {
			i.waiting = append(i.waiting, p)
		}
		i.mu.Unlock()
		if !full {
			signal(i.wake)
			return true
		}
		select {
		case <-i.room:
		case <-done:
			return false
		}
	}
}

// take returns the datagrams that wait. They are valid until the next call.
func (i *inbox) take() []received {
	clear(i.taken)
	if cap(i.taken) > keptWaiting {
		i.taken = nil
	}
	i.mu.Lock()
	i.taken, i.waiting = i.waiting, i.taken[:0]
	i.mu.Unlock()
	signal(i.room)
	return i.taken
}
