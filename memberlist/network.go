package memberlist

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

// network sends messages over the transport.
type network struct {
	config    *Config
	transport Transport
	log       *logger
	lanes     map[string]*worker // by address; see enqueue
}

const (
	maxLanes  = 256
	maxInLane = 64
)

var errNameRequired = errors.New("memberlist: node names are required by configuration but one was not provided")

// write sends a datagram with a message or compound. It may block.
func (n *network) write(to target, content []byte) (err error) {
	if to.Name == "" && n.config.RequireNodeNames {
		return errNameRequired
	}
	layers := n.config.layers()
	layers.Checksum = to.understands >= versionChecksum
	data := layers.Datagram(content)
	count(n.config.MetricLabels, len(data), "udp", "sent")
	if aware, ok := n.transport.(NodeAwareTransport); ok {
		_, err = aware.WriteToAddress(data, to.Address)
	} else {
		_, err = n.transport.WriteTo(data, to.Addr)
	}
	return err
}

// enqueue is write without blocking. It is not safe for concurrent use. The transport
// of a program may open a connection for a datagram, so each address has a worker, and
// a dead member delays no other.
func (n *network) enqueue(to target, content []byte) {
	if _, isUDP := n.transport.(*NetTransport); isUDP {
		n.report(to, n.write(to, content))
		return
	}
	content = append([]byte(nil), content...)
	if lane := n.lane(to.Addr); lane == nil || !lane.add(maxInLane, func() { n.report(to, n.write(to, content)) }) {
		n.report(to, errors.New("too many wait for the transport"))
	}
}

// lane returns the worker for an address, or nil if too many are busy.
func (n *network) lane(addr string) *worker {
	if n.lanes[addr] == nil && len(n.lanes) == maxLanes {
		maps.DeleteFunc(n.lanes, func(_ string, w *worker) bool {
			_, waiting := w.progress()
			return waiting == 0
		})
	}
	if n.lanes[addr] == nil && len(n.lanes) < maxLanes {
		n.lanes[addr] = new(worker)
	}
	return n.lanes[addr]
}

func (n *network) report(to target, err error) {
	if err != nil {
		n.log.printf("ERR", "Failed to send packet to %q: %v", &to.Address, err)
	}
}

func (n *network) dial(to Address, timeout time.Duration) (net.Conn, error) {
	if to.Name == "" && n.config.RequireNodeNames {
		return nil, errNameRequired
	}
	if aware, ok := n.transport.(NodeAwareTransport); ok {
		return aware.DialAddressTimeout(to, timeout)
	}
	return n.transport.DialTimeout(to.Addr, timeout)
}

// bound ends a stream after a time or with the context. It returns the function that closes it.
func bound(ctx context.Context, conn net.Conn, timeout time.Duration) (closeStream func()) {
	if timeout > 0 {
		_ = conn.SetDeadline(time.Now().Add(timeout))
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	return func() {
		stop()
		conn.Close()
	}
}

// exchange opens a stream, then makes and sends a request, and returns the answer. A user message has none.
func (n *network) exchange(ctx context.Context, to Address, timeout time.Duration, request func() *mlwire.Message) (*mlwire.Message, error) {
	if ctx.Err() != nil {
		return nil, errShutDown
	}
	conn, err := n.dial(to, timeout)
	if err != nil {
		return nil, err
	}
	defer bound(ctx, conn, timeout)()
	count(n.config.MetricLabels, 1, "tcp", "connect")
	m := request()
	if err := n.writeStream(conn, n.config.layers().Request, m); err != nil || m.Kind == mlwire.User {
		return nil, err
	}
	switch answer, err := n.config.layers().ReadAnswer(conn); {
	case err != nil:
		return nil, err
	case answer.Kind == mlwire.Error:
		return nil, fmt.Errorf("remote error: %.200q", answer.Payload)
	case m.Kind == mlwire.Ping && answer.Kind == mlwire.Ack && answer.SeqNo == m.SeqNo, m.Kind == mlwire.PushPull && answer.Kind == m.Kind:
		return answer, nil
	default:
		return nil, fmt.Errorf("unexpected %v in answer to a %v", answer.Kind, m.Kind)
	}
}

func (n *network) writeStream(conn net.Conn, wrap func(*mlwire.Message) ([]byte, error), m *mlwire.Message) error {
	data, err := wrap(m)
	if err != nil {
		return err
	}
	count(n.config.MetricLabels, len(data), "tcp", "sent")
	_, err = conn.Write(data)
	return err
}
