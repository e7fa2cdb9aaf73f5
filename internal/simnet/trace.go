package simnet

import (
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"time"
)

// A Trace summarises the packets that were sent on a network, including those that were then lost.
// Two runs with equal traces have almost certainly sent the same.
type Trace struct {
	// Packets counts datagrams, attempts to connect, and bursts of segments.
	Packets int
	// Bytes is the size of their payloads.
	Bytes int
	// Hash covers their order, and the kind, time, addresses and payload of each.
	Hash uint64
}

// String describes the trace in the log of a test.
func (t Trace) String() string {
	return fmt.Sprintf("%d packets with %d bytes, hash %016x", t.Packets, t.Bytes, t.Hash)
}

type packetKind byte

const (
	datagramPacket packetKind = iota
	handshakePacket
	segmentPacket
)

// A tracer keeps the trace of a network. The mutex of the network guards it.
type tracer struct {
	table  *crc64.Table // nil until the trace starts
	trace  Trace
	header []byte // is reused for each packet
}

// StartTrace makes the network hash every packet from now on. A network that does not call it
// spends no time on that.
func (n *Network) StartTrace() {
	n.mu.Lock()
	defer n.unlock()
	n.tracer = tracer{table: crc64.MakeTable(crc64.ECMA)}
}

// Trace returns the summary of all packets since [Network.StartTrace].
func (n *Network) Trace() Trace {
	n.mu.Lock()
	defer n.unlock()
	return n.tracer.trace
}

func (t *tracer) add(kind packetKind, from, to *Host, payload []byte) {
	if t.table == nil {
		return
	}
	t.header = append(t.header[:0], byte(kind))
	t.header = binary.BigEndian.AppendUint64(t.header, uint64(time.Now().UnixNano()))
	t.header = append(from.addr.AppendTo(t.header), ' ')
	t.header = append(to.addr.AppendTo(t.header), ' ')
	t.header = binary.BigEndian.AppendUint32(t.header, uint32(len(payload)))
	t.trace.Hash = crc64.Update(crc64.Update(t.trace.Hash, t.table, t.header), t.table, payload)
	t.trace.Packets++
	t.trace.Bytes += len(payload)
}
