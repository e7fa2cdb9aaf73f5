package balance

import (
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A silenceBench has a clock, and a key whose endpoints have the ports 1, 2 and 3.
type silenceBench struct {
	silences
	now time.Time
}

func atPort(port uint16) netip.AddrPort { return netip.AddrPortFrom(netip.IPv6Loopback(), port) }

// withHungOwner returns a bench in which the first endpoint has just been found to hang.
func withHungOwner() *silenceBench {
	b := &silenceBench{now: time.Unix(1, 0)}
	for range hungCalls {
		b.timeOut(1)
	}
	return b
}

func (b *silenceBench) wait(d time.Duration) { b.now = b.now.Add(d) }

func (b *silenceBench) timeOut(port uint16) {
	began := b.now
	b.wait(hungTime / 4)
	b.noteTimeout(atPort(port), began, b.now)
}

func (b *silenceBench) order() (ports []uint16) {
	endpoints := make([]selkie.Endpoint, 3)
	for i := range uint16(3) {
		endpoints[i].Addr = atPort(1 + i)
	}
	b.passOver(endpoints, b.now)
	for _, e := range endpoints {
		ports = append(ports, e.Addr.Port())
	}
	return ports
}

func TestKeyGoesOnlyToEndpointsThatAnswer(t *testing.T) {
	b := withHungOwner()
	assert.Equal(t, "order", b.order(), []uint16{2, 3, 1})
	b.timeOut(2)
	assert.Equal(t, "after a timeout at the second", b.order(), []uint16{3, 1, 2})
	b.timeOut(3)
	assert.Equal(t, "after timeouts everywhere", b.order(), []uint16{1, 2, 3})
	b.noteAnswer(atPort(2), b.now)
	assert.Equal(t, "after an answer of the second", b.order(), []uint16{2, 1, 3})
	b.noteAnswer(atPort(1), b.now)
	assert.Equal(t, "after an answer of the owner", b.order(), []uint16{1, 2, 3})
}

func TestHungOwnerGetsOneTrialAtATime(t *testing.T) {
	b := withHungOwner()
	b.wait(probeInterval)
	assert.Equal(t, "the trial", b.order()[0], 1)
	b.wait(2 * probeInterval)
	assert.Equal(t, "while the trial is open", b.order()[0], 2)
	b.timeOut(1)
	b.wait(probeInterval)
	assert.Equal(t, "the next trial", b.order()[0], 1)
}

// The trials may be streams, whose answers gRPC does not report.
func TestKeysReturnIfNoTrialTimesOut(t *testing.T) {
	b := withHungOwner()
	b.wait(leastMemory)
	for range 2 {
		assert.Equal(t, "order", b.order(), []uint16{1, 2, 3})
	}
	b.timeOut(1)
	assert.Equal(t, "after another timeout", b.order(), []uint16{2, 3, 1})
}

func TestSilencesAreLimited(t *testing.T) {
	b := withHungOwner()
	for port := range uint16(2 * maxBacklogs) {
		b.noteAnswer(atPort(port), b.now)
	}
	assert.AtMost(t, "endpoints", len(b.all), maxBacklogs)
}
