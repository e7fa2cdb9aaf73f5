package simnet

import (
	"fmt"
	"net/netip"
	"time"
)

// Kilobit is the number of bytes in a kilobit, for [Resources.Rate].
const Kilobit = 1000 / 8

const (
	// SegmentSize is the most bytes of a connection that one packet carries.
	SegmentSize = 1400
	// headerSize is the number of bytes that IP and UDP or TCP add to each packet.
	headerSize = 40
	// longestQueue is the delay beyond which an upload drops datagrams, and a download all packets.
	longestQueue = 300 * time.Millisecond
)

// Resources are what a host has to work with. The zero value has no limits.
type Resources struct {
	// Rate is that of the upload, in bytes a second. Datagrams and the segments of all connections
	// wait in one queue.
	Rate int
	// Backlog is how much of that queue connections fill. A fair queue keeps it near zero.
	Backlog time.Duration
	// DownloadRate is like Rate for what arrives. Connections fill that queue until it drops packets.
	DownloadRate int
	// Latency is added to each path of the host, in both directions. If both ends have one, the
	// longer counts.
	Latency time.Duration
	// Handling is the time that the host takes for each datagram or burst of segments that arrives.
	Handling time.Duration
}

// String describes the resources in the log of a test.
func (r Resources) String() string {
	return fmt.Sprintf("%d kbit/s with a backlog of %v, a latency of %v, and %v for each packet", r.Rate/Kilobit, r.Backlog, r.Latency, r.Handling)
}

// Traffic counts what hosts have sent, including what was then dropped or lost, and what TCP has
// sent again.
type Traffic struct {
	Packets   int
	Payload   int // bytes without the headers of the packets
	CrossZone int // the part of Payload that was addressed to other zones
	Dials     int
}

// Bytes returns the size of all packets with their headers.
func (t Traffic) Bytes() int { return t.Payload + headerSize*t.Packets }

// Since returns what was sent after an earlier count.
func (t Traffic) Since(earlier Traffic) Traffic { return t.plus(earlier, -1) }

func (t Traffic) plus(o Traffic, sign int) Traffic {
	return Traffic{t.Packets + sign*o.Packets, t.Payload + sign*o.Payload, t.CrossZone + sign*o.CrossZone, t.Dials + sign*o.Dials}
}

// A Host is a machine with one port. It outlives the processes that listen there.
type Host struct {
	network *Network
	addr    netip.AddrPort

	zone      string
	resources Resources
	isOff     bool
	resumes   time.Time // when a pause ends
	thaws     time.Time // The process is frozen until then.
	socket    *Socket   // nil unless a process listens
	conns     map[*conn]struct{}
	sent      Traffic

	downloaded time.Time // when the queue of the download is empty

	free      time.Time // when the queue of the upload is empty
	waiting   []*flow   // the flows that wait for room in that queue, in the order of their turns
	isPumping bool      // an event will give the next of them its turn
}

func (h *Host) locked(f func()) {
	h.network.mu.Lock()
	defer h.network.unlock()
	f()
}

// SetZone moves the host to a zone. New hosts are in the zone without a name.
func (h *Host) SetZone(zone string) { h.locked(func() { h.zone = zone }) }

// Limit replaces the resources of the host.
func (h *Host) Limit(r Resources) { h.locked(func() { h.resources = r }) }

// Pause holds back what arrives on connections for some time, as if the process were stopped. New
// connections still open.
func (h *Host) Pause(d time.Duration) { h.locked(func() { h.resumes = time.Now().Add(d) }) }

// Freeze is like Pause, but the host also sends nothing and reads no datagram meanwhile. What its
// process writes to connections leaves afterwards, and its datagrams are lost.
func (h *Host) Freeze(d time.Duration) {
	h.locked(func() {
		h.resumes = time.Now().Add(d)
		h.thaws = h.resumes
	})
}

// frozenFor returns for how much longer the host is frozen.
func (h *Host) frozenFor() time.Duration {
	if h.thaws.IsZero() {
		return 0
	}
	return max(time.Until(h.thaws), 0)
}

// PowerOff lets all packets from and to the host vanish, until the next call of [Host.Listen].
func (h *Host) PowerOff() { h.locked(func() { h.isOff = true }) }

// Sent returns what the host has sent so far.
func (h *Host) Sent() (t Traffic) {
	h.locked(func() { t = h.sent })
	return t
}

// queueDelay returns how long a packet would wait before it begins to leave.
func (h *Host) queueDelay() time.Duration {
	if h.resources.Rate == 0 {
		return 0
	}
	return max(time.Until(h.free), 0)
}

func (h *Host) count(to *Host, packets, payload int) {
	h.sent.Packets += packets
	h.sent.Payload += payload
	if h.zone != to.zone {
		h.sent.CrossZone += payload
	}
}

// send passes some packets through the upload, and returns after how long the last of them arrives
// at another host.
func (h *Host) send(to *Host, packets, payload int) time.Duration {
	h.count(to, packets, payload)
	wait := h.queueDelay()
	if rate := h.resources.Rate; rate > 0 {
		wait += time.Duration(payload+packets*headerSize) * time.Second / time.Duration(rate)
		h.free = time.Now().Add(wait)
	}
	return wait + h.network.latency(h, to)
}

// sendDatagram is send for a datagram. It reports false if the datagram will not arrive.
func (h *Host) sendDatagram(to *Host, size int) (time.Duration, bool) {
	if h.queueDelay() > longestQueue {
		h.count(to, 1, size)
		return 0, false
	}
	delay := h.send(to, 1, size)
	if h.network.losesDatagram(h, to) {
		return delay, false
	}
	return to.download(delay, size)
}

// download takes a packet that reaches the host's download after a delay, and returns after how
// long it arrives. It reports false if the queue is full.
func (h *Host) download(delay time.Duration, payload int) (time.Duration, bool) {
	rate := h.resources.DownloadRate
	if rate == 0 {
		return delay, true
	}
	wait := max(h.downloaded.Sub(time.Now().Add(delay)), 0)
	if wait > longestQueue {
		return delay, false
	}
	delay += wait + time.Duration(payload+headerSize)*time.Second/time.Duration(rate)
	h.downloaded = time.Now().Add(delay)
	return delay, true
}

// pump lets the waiting flows send in turn, as long as the queue has room.
func (h *Host) pump() {
	for len(h.waiting) > 0 && !h.isPumping {
		if excess := max(h.queueDelay()-h.resources.Backlog, h.frozenFor()); excess > 0 {
			h.isPumping = true
			h.network.events.after(excess, func() {
				h.isPumping = false
				h.pump()
			})
			return
		}
		next := h.waiting[0]
		h.waiting = h.waiting[1:]
		next.takeTurn()
	}
}
