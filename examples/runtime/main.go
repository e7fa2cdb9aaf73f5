// Runtime drives a swim.Core over UDP, in foca's format. Give it its own address, then any seeds:
//
//	go run ./examples/runtime 127.0.0.1:8000
//	go run ./examples/runtime 127.0.0.1:8001 127.0.0.1:8000
//
// Each process prints its notifications. After Ctrl-C it leaves, and its last one is "defunct".
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie/foca"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/udp"
)

// A driver connects a core to a socket and a clock. Its exported methods implement swim.Runtime.
// The core calls them while it handles an input, so they must not call the core back.
type driver struct {
	conn   *udp.Conn
	began  time.Time
	notify func(swim.Notification[swim.ID])

	mu        sync.Mutex // The core is not safe for concurrent use.
	core      *swim.Core[swim.ID, swim.Addr]
	isStopped bool
}

// Now returns the time on a monotonic clock.
func (d *driver) Now() swim.Instant {
	return swim.Instant(time.Since(d.began))
}

// SendTo sends a packet. The core reuses the buffer, so copy the packet if you send it later.
func (d *driver) SendTo(to swim.ID, packet []byte) {
	if err := d.conn.WriteTo(packet, to.Addr().AddrPort()); err != nil {
		slog.Debug("a packet was not sent", "to", to, "error", err) // The protocol copes with losses.
	}
}

// SubmitAfter hands a timer event back to the core after a delay.
func (d *driver) SubmitAfter(event swim.Timer[swim.ID], after time.Duration) {
	time.AfterFunc(after, func() {
		err := d.input(func() error {
			return d.core.HandleTimer(event, d)
		})
		if err != nil {
			slog.Debug("a timer had no effect", "error", err)
		}
	})
}

// Notify reports an event, such as a member that is up or down.
func (d *driver) Notify(n swim.Notification[swim.ID]) {
	d.notify(n)
	if n.Kind == swim.NotifyDefunct {
		d.conn.Close() // This member has left, and closing the socket ends run.
	}
}

// Dial tests whether the port of a silent member is closed, which proves that its process is gone.
// A runtime may do nothing here. The core then waits longer before it declares the member down.
func (d *driver) Dial(to swim.ID) {
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if !d.conn.Refused(ctx, nil, to.Addr().AddrPort()) {
			return
		}
		_ = d.input(func() error { // This input cannot fail.
			d.core.HandleDial(to, swim.DialRefused, d)
			return nil
		})
	}()
}

// input makes one call of the core at a time, and none after stop.
func (d *driver) input(call func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isStopped {
		return nil
	}
	return call()
}

// stop makes the driver ignore the timers that are still running.
func (d *driver) stop() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isStopped = true
}

// leave tells the other members that this one leaves. NotifyDefunct follows when some have
// answered.
func (d *driver) leave() {
	err := d.input(func() error {
		return d.core.Leave(d)
	})
	if err != nil {
		slog.Warn("this member cannot leave", "error", err)
	}
}

// receive hands each packet to the core, until the socket is closed.
func (d *driver) receive() error {
	buffer := make([]byte, 1<<16)
	for {
		size, from, err := d.conn.ReadFrom(buffer)
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		err = d.input(func() error {
			return d.core.HandleData(buffer[:size], d)
		})
		if err != nil {
			slog.Debug("a packet was dropped", "from", from, "error", err) // Anybody can send us one.
		}
	}
}

// run is a member of a cluster until ctx ends. Then it leaves the cluster and closes conn.
func run(ctx context.Context, conn *udp.Conn, seeds []swim.ID, notify func(swim.Notification[swim.ID])) error {
	defer conn.Close()
	began := time.Now()

	// The generation tells this process from earlier ones at the same address.
	self, err := swim.NewID(conn.LocalAddr(), uint64(began.Unix()))
	if err != nil {
		return err
	}
	const expectedMembers = 10
	random := rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	core, err := swim.New(self, swim.LAN(expectedMembers), foca.Postcard(), random)
	if err != nil {
		return err
	}
	d := &driver{conn: conn, began: began, notify: notify, core: core}
	defer d.stop()

	// The core keeps calling each seed that is not an active member. Core.Announce is the closer
	// equivalent of foca's announce, and takes one address at a time.
	err = d.input(func() error {
		return core.SetSeeds(seeds, d)
	})
	if err != nil {
		return err
	}
	cancelLeave := context.AfterFunc(ctx, d.leave)
	defer cancelLeave()
	return d.receive()
}

// parseSeeds returns an identity for each address. The generation 0 stands for any process there.
func parseSeeds(addrs []string) ([]swim.ID, error) {
	var seeds []swim.ID
	for _, text := range addrs {
		addr, err := netip.ParseAddrPort(text)
		if err != nil {
			return nil, fmt.Errorf("the seed %q: %w", text, err)
		}
		seed, err := swim.NewID(addr, 0)
		if err != nil {
			return nil, fmt.Errorf("the seed %q: %w", text, err)
		}
		seeds = append(seeds, seed)
	}
	return seeds, nil
}

func main() {
	if len(os.Args) < 2 || strings.HasPrefix(os.Args[1], "-") {
		log.Fatal("usage: runtime IP:PORT [SEED-IP:PORT...]")
	}
	addr, err := netip.ParseAddrPort(os.Args[1])
	if err != nil {
		log.Fatalf("the address %q: %v", os.Args[1], err)
	}
	seeds, err := parseSeeds(os.Args[2:])
	if err != nil {
		log.Fatal(err)
	}
	conn, err := udp.Listen(addr)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err = run(ctx, conn, seeds, func(n swim.Notification[swim.ID]) {
		fmt.Println(n)
	})
	stop()
	if err != nil {
		log.Fatal(err)
	}
}
