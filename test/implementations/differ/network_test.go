package differ

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

// A transport is the network in memory as one process sees it, with packets of type P.
type transport[P any] struct {
	*process
	packets chan P
	writers chan struct{} // nil if there is no limit
}

func newTransport[P any](p *process, packet func([]byte, net.Addr) P) *transport[P] {
	t := &transport[P]{process: p, packets: make(chan P, 1024)}
	if p.plan.link.writers > 0 {
		t.writers = make(chan struct{}, p.plan.link.writers)
	}
	p.locked(func() {
		p.at[p.addr.String()] = p
		p.receive = func(b []byte, from net.Addr) {
			select {
			case t.packets <- packet(b, from):
			default:
			}
		}
	})
	return t
}

func (t *transport[P]) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.IP, t.addr.Port, nil
}
func (t *transport[P]) PacketCh() <-chan P        { return t.packets }
func (t *transport[P]) StreamCh() <-chan net.Conn { return t.streams }
func (t *transport[P]) Shutdown() error           { return nil }

// route returns the process whose machine gets a packet, or nil if the packet is lost.
func (p *process) route(addr string) (to *process) {
	p.locked(func() {
		to = p.at[addr]
		if to == nil || p.isStopped || to.isUnplugged || p.isCutOff != to.isCutOff || to.deafTo == p || rand.Float64() < p.loss {
			to = nil
		}
	})
	return to
}

// pauseLeft returns for how long the process stays paused. Its timers go on, but nothing gets in or
// out.
func (p *process) pauseLeft() (d time.Duration) {
	p.locked(func() { d = max(time.Until(p.resumes), 0) })
	return d
}

func (t *transport[P]) WriteTo(b []byte, addr string) (time.Time, error) {
	if *datagrams {
		t.trace("%s writes to %s: %s", t.name, addr, describe(b, t.plan.config().Label))
	}
	if t.writers != nil {
		t.writers <- struct{}{}
		defer func() { <-t.writers }()
	}
	if !t.is(&t.isStopped) {
		pass(t.pauseLeft() + t.plan.link.write)
	}
	if to := t.route(addr); to != nil && !t.is(&t.hasNoUDP) && !t.is(&to.hasNoUDP) {
		b = bytes.Clone(b)
		time.AfterFunc(t.plan.link.latency+to.pauseLeft(), func() { to.receive(b, t.addr) })
	}
	return time.Now(), nil
}

// describe lists the messages of a datagram without encryption.
func describe(datagram []byte, label string) (s string) {
	messages, _ := (&mlwire.Layers{Label: label}).ParseDatagram(nil, datagram)
	for _, m := range messages {
		if s += fmt.Sprintf("%v %s", m.Kind, m.Name); m.Incarnation > 0 {
			s += fmt.Sprintf(" at %d %s", m.Incarnation, m.From)
		}
		s += "; "
	}
	return s
}

func (t *transport[P]) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	pass(t.pauseLeft())
	deadline := time.Now().Add(timeout)
	for retry := time.Second; time.Until(deadline) > 2*t.plan.link.latency; retry *= 2 {
		if to := t.route(addr); to != nil && to.route(t.addr.String()) != nil || to != nil && t.is(&to.isStopped) {
			pass(2 * t.plan.link.latency)
			return t.connect(to)
		}
		pass(min(retry, time.Until(deadline)))
	}
	pass(time.Until(deadline))
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
}

func (p *process) connect(to *process) (net.Conn, error) {
	here, there := net.Pipe()
	refused := false
	p.locked(func() {
		refused = to.isStopped
		p.conns, to.conns = append(p.conns, here), append(to.conns, there)
	})
	if refused {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	time.AfterFunc(to.pauseLeft(), func() {
		select {
		case to.streams <- there:
		default:
			there.Close()
		}
	})
	return here, nil
}
