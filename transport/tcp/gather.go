package tcp

import (
	"net"
	"sync"
)

// A gatherer lies between TLS and its socket. TLS writes each record of 16 KiB by itself, which
// costs a system call and wakes the reader, so the gatherer joins the records of one large write.
type gatherer struct {
	net.Conn

	mu      sync.Mutex
	records *[]byte // The records are nil unless a large write is running.
}

// Writes from minGathered to maxGathered bytes are gathered.
const minGathered, maxGathered = 16 << 10, 256 << 10

var gatherMemory = sync.Pool{New: func() any { return new([]byte) }}

// gather puts a gatherer above the socket of a connection, and returns it for the handshake.
func (c *conn) gather(socket net.Conn) net.Conn {
	c.gatherer = &gatherer{Conn: socket}
	return c.gatherer
}

// Write writes to the connection.
func (c *conn) Write(b []byte) (int, error) {
	g := c.gatherer
	if g == nil || len(b) < minGathered || len(b) > maxGathered || !g.begin() {
		return c.Conn.Write(b)
	}
	size, err := c.Conn.Write(b)
	if failure := g.flush(); failure != nil {
		c.close() // TLS counts the records as sent, so it cannot go on.
		return 0, failure
	}
	return size, err
}

// begin holds further records back. It reports false if another write has done so.
func (g *gatherer) begin() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.records != nil {
		return false
	}
	g.records = gatherMemory.Get().(*[]byte)
	return true
}

func (g *gatherer) Write(record []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.records == nil {
		return g.Conn.Write(record)
	}
	*g.records = append(*g.records, record...)
	return len(record), nil
}

// flush writes the records that were held back.
func (g *gatherer) flush() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, err := g.Conn.Write(*g.records)
	*g.records = (*g.records)[:0]
	gatherMemory.Put(g.records)
	g.records = nil
	return err
}
