package memberlist

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// A MockNetwork connects members in memory, for tests. It works with testing/synctest. The zero value is
// ready, and safe for concurrent use.
type MockNetwork struct {
	mu     sync.Mutex
	port   uint16
	routes map[Address]*MockTransport // each by its name alone, and by its address alone
}

// A MockTransport is a [NodeAwareTransport] in a [MockNetwork]. Beyond 1,024 unread datagrams it loses
// them, and after Shutdown it refuses streams.
type MockTransport struct {
	inbox
	network *MockNetwork
	addr    *MockAddress
}

// A MockAddress is the [net.Addr] of a [MockTransport].
type MockAddress struct{ port uint16 }

var mockIP = net.IPv4(127, 0, 0, 1)

// Network returns "mock".
func (a *MockAddress) Network() string { return "mock" }

// String returns "host:port".
func (a *MockAddress) String() string { return hostPort(mockIP, a.port) }

// NewTransport returns a transport for the member with a name, at the next port of 127.0.0.1 from 1 on.
func (n *MockNetwork) NewTransport(name string) *MockTransport {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.routes == nil {
		n.routes = map[Address]*MockTransport{}
	}
	n.port++
	t := &MockTransport{newInbox(1024), n, &MockAddress{n.port}}
	n.routes[Address{Name: name}], n.routes[Address{Addr: t.addr.String()}] = t, t
	return t
}

func (n *MockNetwork) route(a Address) (*MockTransport, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if t := n.routes[Address{Name: a.Name}]; t != nil && a.Name != "" {
		return t, nil
	}
	if t := n.routes[Address{Addr: a.Addr}]; t != nil {
		return t, nil
	}
	return nil, fmt.Errorf("no route to %v", &a)
}

// FinalAdvertiseAddr returns the address of the transport, whatever the arguments.
func (t *MockTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return bytes.Clone(mockIP), int(t.addr.port), nil
}

// WriteTo implements [Transport].
func (t *MockTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, Address{Addr: addr})
}

// WriteToAddress implements [NodeAwareTransport].
func (t *MockTransport) WriteToAddress(b []byte, a Address) (time.Time, error) {
	to, err := t.network.route(a)
	if err != nil {
		return time.Time{}, err
	}
	now := time.Now()
	select {
	case to.packets <- &Packet{bytes.Clone(b), t.addr, now}:
	default:
	}
	return now, nil
}

// DialTimeout implements [Transport].
func (t *MockTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(Address{Addr: addr}, timeout)
}

// DialAddressTimeout implements [NodeAwareTransport].
func (t *MockTransport) DialAddressTimeout(a Address, timeout time.Duration) (net.Conn, error) {
	to, err := t.network.route(a)
	if err != nil {
		return nil, err
	}
	ours, theirs := net.Pipe()
	select {
	case to.streams <- theirs:
		return ours, nil
	case <-to.closed:
		err = syscall.ECONNREFUSED
	case <-expiry(timeout):
		err = os.ErrDeadlineExceeded
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: to.addr, Err: err}
}

// Shutdown implements [Transport].
func (t *MockTransport) Shutdown() error {
	t.close()
	return nil
}
