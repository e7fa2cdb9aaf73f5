package udp

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// A sendQuota keeps silent hosts from filling the send buffer. Linux holds a datagram there while
// it asks for the hardware address of the receiver, so a few dead machines of the subnet could take
// all of it.
//
// A host that was heard lately is not limited. The others get fewer datagrams the fuller the buffer
// is. All hosts are recorded only while it is short. The methods may be called concurrently.
type sendQuota struct {
	measure func() (used, size int) // of the send buffer; zeros if unknown

	isShort atomic.Bool // hosts is not nil
	recent  recent      // for a burst, which fills the buffer before anybody can answer

	mu    sync.Mutex
	free  int       // bytes that can be sent before a quarter of the buffer may be in use
	short time.Time // when more than that was last in use
	hosts map[netip.Addr]host
}

// A host is what a sendQuota knows of one machine.
type host struct {
	heard time.Time
	round time.Time // when sent was 0
	sent  int
}

const (
	// holdTime is how long Linux asks for a hardware address by default, and the length of a round.
	holdTime = 3 * time.Second
	// maxHosts is how many hosts are recorded. Beyond it all are forgotten.
	maxHosts = 4096
)

// allowance returns how many datagrams a silent host gets in a round, if more than a quarter of the
// buffer is in use. The last quarter is for hosts that were heard.
func allowance(used, size int) int {
	switch {
	case used < size/2:
		return 16
	case used < size/4*3:
		return 2
	}
	return 0
}

// allows reports whether a payload of some bytes may be sent to a host, and counts it.
func (r *sendQuota) allows(to netip.Addr, bytes int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	// The system needs less memory for a datagram than this, so it is seldom asked.
	cost := 2*bytes + 2048
	if r.free -= cost; r.free >= 0 {
		return true
	}
	used, size := r.measure()
	now := time.Now()
	if r.free = size/4 - used - cost; used <= size/4 {
		if now.Sub(r.short) > holdTime {
			r.hosts = nil
			r.isShort.Store(false)
		}
		return true
	}
	r.short = now
	h := r.hosts[to.WithZone("")]
	if now.Sub(h.heard) < holdTime || r.recent.has(to, now) {
		return true
	}
	if now.Sub(h.round) >= holdTime {
		h.round = now
		h.sent = 0
	}
	allowed := h.sent < allowance(used, size)
	if allowed {
		h.sent++
	}
	r.record(to, h)
	return allowed
}

// hear notes that a host has sent a datagram.
func (r *sendQuota) hear(from netip.Addr) {
	now := time.Now()
	if r.recent.add(from, now); !r.isShort.Load() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.record(from, host{heard: now})
}

// record stores a host. The mutex is held.
func (r *sendQuota) record(ip netip.Addr, h host) {
	ip = ip.WithZone("") // which may be a name or a number
	if _, known := r.hosts[ip]; r.hosts == nil || !known && len(r.hosts) == maxHosts {
		r.hosts = make(map[netip.Addr]host)
		r.isShort.Store(true)
	}
	r.hosts[ip] = h
}

// A recent remembers the hosts that were heard last, without a lock. A host may displace another
// one. Each place has 32 bits of the hash of an address, and below them the time in milliseconds.
type recent [128]atomic.Uint64

var recentSeed = maphash.MakeSeed()

func (r *recent) place(ip netip.Addr) (_ *atomic.Uint64, mark uint64) {
	hash := maphash.Comparable(recentSeed, ip.As16())
	return &r[hash%uint64(len(r))], hash >> 32
}

// recentStart is the origin of the times in a recent. Differences from it follow the monotonic
// clock.
var recentStart = time.Now()

func millisecondsAt(now time.Time) uint32 { return uint32(now.Sub(recentStart).Milliseconds()) }

func (r *recent) add(ip netip.Addr, now time.Time) {
	place, mark := r.place(ip)
	place.Store(mark<<32 | uint64(millisecondsAt(now)))
}

// has reports whether a host was heard within holdTime.
func (r *recent) has(ip netip.Addr, now time.Time) bool {
	place, mark := r.place(ip)
	held := place.Load()
	// The age is negative if the host was added after now.
	age := time.Duration(int32(millisecondsAt(now)-uint32(held))) * time.Millisecond
	return held>>32 == mark && age.Abs() < holdTime
}
