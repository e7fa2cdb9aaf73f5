package memberlist

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

// A Transport carries datagrams, which may get lost, and streams. Its methods are called concurrently.
// Addresses are "host:port".
type Transport interface {
	// FinalAdvertiseAddr returns where others reach this member. It gets AdvertiseAddr and AdvertisePort.
	FinalAdvertiseAddr(ip string, port int) (net.IP, int, error)
	// WriteTo sends a datagram, and returns when it did.
	WriteTo(b []byte, addr string) (time.Time, error)
	// PacketCh returns the datagrams that arrive.
	PacketCh() <-chan *Packet
	// DialTimeout opens a stream. An error that wraps ECONNREFUSED says that the process is gone.
	DialTimeout(addr string, timeout time.Duration) (net.Conn, error)
	// StreamCh returns the streams that others open.
	StreamCh() <-chan net.Conn
	// Shutdown stops listening. Both channels are read until it returns.
	Shutdown() error
}

// A NodeAwareTransport also gets the name of the receiver, where that is known.
type NodeAwareTransport interface {
	Transport
	WriteToAddress(b []byte, addr Address) (time.Time, error)
	DialAddressTimeout(addr Address, timeout time.Duration) (net.Conn, error)
}

// An IngestionAwareTransport takes traffic that arrived elsewhere.
//
// Deprecated: This package does not use it. Declare the interface where it is needed.
type IngestionAwareTransport interface {
	IngestPacket(conn net.Conn, addr net.Addr, now time.Time, shouldClose bool) error
	IngestStream(conn net.Conn) error
}

// A Packet is a datagram that arrived.
type Packet struct {
	Buf       []byte
	From      net.Addr
	Timestamp time.Time // of its arrival, for round trips
}

// An Address is where a member is.
type Address struct {
	Addr string // "host:port"
	Name string // may be empty
}

// String returns "name (host:port)", or the latter alone.
func (a *Address) String() string {
	if a.Name == "" {
		return a.Addr
	}
	return fmt.Sprintf("%s (%s)", a.Name, a.Addr)
}

// An inbox is the receiving half of both transports.
type inbox struct {
	packets chan *Packet
	streams chan net.Conn
	closed  chan struct{}
	close   func()
}

func newInbox(packets int) inbox {
	closed := make(chan struct{})
	return inbox{make(chan *Packet, packets), make(chan net.Conn), closed, sync.OnceFunc(func() { close(closed) })}
}

// PacketCh implements [Transport].
func (in *inbox) PacketCh() <-chan *Packet { return in.packets }

// StreamCh implements [Transport].
func (in *inbox) StreamCh() <-chan net.Conn { return in.streams }

// IngestPacket reads conn to its end, and delivers that as a datagram from addr.
func (in *inbox) IngestPacket(conn net.Conn, addr net.Addr, now time.Time, shouldClose bool) error {
	if shouldClose {
		defer conn.Close()
	}
	data, err := io.ReadAll(io.LimitReader(conn, mlwire.MaxPayload+1))
	switch {
	case err != nil:
		return err
	case len(data) == 0:
		return errors.New("packet is empty")
	case len(data) > mlwire.MaxPayload:
		return mlwire.ErrTooBig
	}
	return deliver(in.packets, &Packet{data, addr, now}, in.closed)
}

// IngestStream delivers a stream as if it had been accepted.
func (in *inbox) IngestStream(conn net.Conn) error {
	err := deliver(in.streams, conn, in.closed)
	if err != nil {
		conn.Close()
	}
	return err
}

func deliver[T any](to chan<- T, value T, closed <-chan struct{}) error {
	select {
	case to <- value:
		return nil
	case <-closed:
		return net.ErrClosed
	}
}
