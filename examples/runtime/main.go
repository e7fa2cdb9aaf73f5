// Runtime drives a swim.Core over UDP, in foca's format. Give it its own address, then any seeds:
//
//	go run ./examples/runtime 127.0.0.1:8001 127.0.0.1:8000
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/signal"
	"sync"
	"time"

	"github.com/selkie-go/selkie/foca"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/udp"
)

// A driver implements swim.Runtime. The core calls these methods, so they must not call it back.
type driver struct {
	mu     sync.Mutex // guards core
	core   *swim.Core[swim.ID, swim.Addr]
	conn   *udp.Conn
	began  time.Time
	notify func(swim.Notification[swim.ID])
}

func (d *driver) Now() swim.Instant           { return swim.Instant(time.Since(d.began)) }
func (d *driver) SendTo(to swim.ID, p []byte) { _ = d.conn.WriteTo(p, to.Addr().AddrPort()) } // copy p to send it later
func (d *driver) SubmitAfter(event swim.Timer[swim.ID], after time.Duration) {
	time.AfterFunc(after, func() { d.input(func() { _ = d.core.HandleTimer(event, d) }) })
}
func (d *driver) Notify(n swim.Notification[swim.ID]) {
	if d.notify(n); n.Kind == swim.NotifyDefunct {
		d.conn.Close() // we have left, so run returns
	}
}

// Dial tests whether a silent member's port is closed. It may do nothing: the core then waits longer.
func (d *driver) Dial(to swim.ID) {
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if d.conn.Refused(ctx, nil, to.Addr().AddrPort()) {
			d.input(func() { d.core.HandleDial(to, swim.DialRefused, d) })
		}
	}()
}

// input makes one call of the core at a time, and none after run has returned.
func (d *driver) input(call func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.core != nil {
		call()
	}
}

// run is a member until ctx ends. Then it leaves the cluster and closes conn.
func run(ctx context.Context, conn *udp.Conn, seeds []string, notify func(swim.Notification[swim.ID])) {
	d := &driver{conn: conn, began: time.Now(), notify: notify}
	self := must(swim.NewID(conn.LocalAddr(), uint64(d.began.Unix())))
	d.core = must(swim.New(self, swim.LAN(10), foca.Postcard(), rand.New(rand.NewPCG(rand.Uint64(), 0))))
	defer d.input(func() { d.core = nil })
	var ids []swim.ID
	for _, seed := range seeds {
		ids = append(ids, must(swim.NewID(must(netip.ParseAddrPort(seed)), 0))) // generation 0 is any process there
	}
	d.input(func() { _ = d.core.SetSeeds(ids, d) }) // The core keeps calling each seed that is not an active member.
	defer context.AfterFunc(ctx, func() { d.input(func() { _ = d.core.Leave(d) }) })()
	for packet := make([]byte, 1<<16); ; {
		n, _, err := conn.ReadFrom(packet)
		if err != nil {
			return // conn is closed
		}
		d.input(func() { _ = d.core.HandleData(packet[:n], d) }) // the core counts what it drops
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	if len(os.Args) < 2 || os.Args[1] == "-h" {
		log.Fatal("usage: runtime IP:PORT [SEED-IP:PORT...]")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	conn := must(udp.Listen(must(netip.ParseAddrPort(os.Args[1]))))
	run(ctx, conn, os.Args[2:], func(n swim.Notification[swim.ID]) { fmt.Println(n) })
}
