package tcp

import (
	"encoding/binary"
	"errors"
	"io"
	"net/netip"
	"slices"
)

// After its opening, a connection for datagrams carries frames:
//
//	length 2 | datagram
//	0 0 | signal 1
type signal uint8

const (
	noSignal signal = iota
	bye             // no frame follows in this direction; the other side sends what it has, and answers the same
	ping            // is answered with a pong
	pong
	numSignals
)

var errFrame = errors.New("tcp: malformed frame")

func appendFrame(b, datagram []byte) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(datagram))), datagram...)
}

func appendSignal(b []byte, s signal) []byte { return append(b, 0, 0, byte(s)) }

// firstRead is the memory that a declared length gets. Most datagrams are smaller.
const firstRead = 2048

// A frameReader reads frames. It keeps no buffer, because most connections are idle.
type frameReader struct {
	from io.Reader
	head [2]byte
}

// next returns a datagram or a signal. Memory grows with the bytes that arrive.
func (r *frameReader) next() ([]byte, signal, error) {
	if _, err := io.ReadFull(r.from, r.head[:]); err != nil {
		return nil, noSignal, err
	}
	size := int(binary.BigEndian.Uint16(r.head[:]))
	if size == 0 {
		if _, err := io.ReadFull(r.from, r.head[:1]); err != nil {
			return nil, noSignal, err
		}
		if s := signal(r.head[0]); s != noSignal && s < numSignals {
			return nil, s, nil
		}
		return nil, noSignal, errFrame
	}
	var b []byte
	for len(b) < size {
		have, more := len(b), min(size-len(b), max(len(b), firstRead))
		b = slices.Grow(b, more)[:have+more]
		if _, err := io.ReadFull(r.from, b[have:]); err != nil {
			return nil, noSignal, err
		}
	}
	return b, noSignal, nil
}

// appendAddr appends the first frame of a caller: the address at which it takes datagrams.
func appendAddr(b []byte, at netip.AddrPort) []byte {
	addr, _ := at.MarshalBinary() // it never fails
	return appendFrame(b, addr)
}

// maxAddr is the size of an IPv6 address with a port and a zone.
const maxAddr = 64

// addr reads the frame of appendAddr. A wildcard stands for the host of the caller.
func (r *frameReader) addr(host netip.Addr) (at netip.AddrPort, err error) {
	b, _, err := r.next()
	if err != nil {
		return at, err
	}
	if len(b) > maxAddr || at.UnmarshalBinary(b) != nil {
		return at, errFrame
	}
	if at = unmap(at); at.Addr().IsUnspecified() {
		at = netip.AddrPortFrom(host, at.Port())
	}
	if !at.IsValid() || at.Port() == 0 {
		return at, errFrame
	}
	return at, nil
}
