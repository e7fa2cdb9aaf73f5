package simnet

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

const roundTrip = 100 * time.Millisecond

// withPair runs a test with two sockets that are a round trip apart.
func withPair(t *testing.T, test func(t *testing.T, n *Network, a, b *Socket)) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1, Conditions{Latency: roundTrip / 2})
		a := n.Host(netip.MustParseAddrPort("192.0.2.1:7946")).Listen()
		b := n.Host(netip.MustParseAddrPort("192.0.2.2:7946")).Listen()
		defer a.Kill()
		defer b.Kill()
		test(t, n, a, b)
	})
}

func connect(t *testing.T, a, b *Socket) (dialled, accepted net.Conn) {
	dialled, err := a.Dial(t.Context(), b.LocalAddr())
	assert.Must(t, err)
	accepted, err = b.Accept()
	assert.Must(t, err)
	return dialled, accepted
}

// transfer sends random bytes and closes the connection. It returns how long they took.
func transfer(t *testing.T, from, to net.Conn, size int) time.Duration {
	began, sent := time.Now(), make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(sent)
	go func() {
		from.Write(sent)
		from.Close()
	}()
	got, err := io.ReadAll(to)
	assert.Must(t, err)
	if !bytes.Equal(got, sent) {
		t.Errorf("the %d bytes that arrived differ from the %d that were sent", len(got), size)
	}
	return time.Since(began)
}

func TestDatagramsTakeTheLatencyOfTheirZonesAndKeepTheirOrder(t *testing.T) {
	withPair(t, func(t *testing.T, n *Network, a, b *Socket) {
		n.Change(func(c *Conditions) { c.ZoneLatency = time.Second })
		for _, want := range []time.Duration{roundTrip / 2, time.Second} {
			began, buffer := time.Now(), make([]byte, 10)
			for i := range byte(100) {
				assert.Must(t, a.WriteTo([]byte{i}, b.LocalAddr()))
			}
			for i := range byte(100) {
				_, from, err := b.ReadFrom(buffer)
				assert.Must(t, err)
				assert.Equal(t, "source and content", []any{from, buffer[0]}, []any{a.LocalAddr(), i})
			}
			assert.Equal(t, "delay", time.Since(began), want)
			b.Host().SetZone("far")
		}
		assert.Equal(t, "traffic", n.Sent(), Traffic{Packets: 200, Payload: 200, CrossZone: 100})
	})
}

func TestOnlyDatagramsAboveTheLargestSizeVanish(t *testing.T) {
	withPair(t, func(t *testing.T, n *Network, a, b *Socket) {
		const largest = 1200
		n.Change(func(c *Conditions) { c.LargestDatagram = largest })
		assert.Must(t, a.WriteTo(make([]byte, largest+1), b.LocalAddr()))
		assert.Must(t, a.WriteTo(make([]byte, largest), b.LocalAddr()))
		size, _, err := b.ReadFrom(make([]byte, 2*largest))
		assert.Must(t, err)
		assert.Equal(t, "size of the first datagram that arrives", size, largest)
		assert.Equal(t, "packets that were sent", a.Host().Sent().Packets, 2)

		dialled, accepted := connect(t, a, b)
		assert.Equal(t, "time of a transfer", transfer(t, dialled, accepted, firstWindow), roundTrip/2)

		assert.Must(t, b.Close())
		for size, want := range map[int]bool{largest: true, largest + 1: false} {
			isRefused := a.Refused(t.Context(), make([]byte, size), b.LocalAddr())
			assert.Equal(t, "a closed port refuses the datagram", isRefused, want)
		}
	})
}

func TestConnectionsOpenInARoundTripAndStartSlowly(t *testing.T) {
	for size, windows := range map[int]time.Duration{firstWindow: 1, 3 * firstWindow: 2, 500_000: 6} {
		withPair(t, func(t *testing.T, _ *Network, a, b *Socket) {
			began := time.Now()
			dialled, accepted := connect(t, a, b)
			assert.Equal(t, "time until it is accepted", time.Since(began), roundTrip*3/2)
			assert.Equal(t, "time of the transfer", transfer(t, dialled, accepted, size), windows*roundTrip-roundTrip/2)
		})
	}
}

func TestConnectionsLoseNothingUnderLoss(t *testing.T) {
	withPair(t, func(t *testing.T, n *Network, a, b *Socket) {
		dialled, accepted := connect(t, a, b)
		n.Change(func(c *Conditions) { c.SegmentLoss = 0.1 })
		took := transfer(t, dialled, accepted, 500_000)
		assert.AtMost(t, "five times the duration without loss", 30*roundTrip, took)
		assert.AtMost(t, "bytes", a.Host().Sent().Payload, 600_000)
	})
}

func TestConnectionsResumeAfterACutWithTheNextRetransmission(t *testing.T) {
	withPair(t, func(t *testing.T, n *Network, a, b *Socket) {
		dialled, accepted := connect(t, a, b)
		n.Change(func(c *Conditions) { c.Cut = func(_, _ netip.AddrPort) Protocols { return TCP } })
		time.AfterFunc(time.Second, func() { n.Change(func(c *Conditions) { c.Cut = nil }) })
		assert.Equal(t, "time", transfer(t, dialled, accepted, 1), (1+2+4)*(shortestTimeout+roundTrip)+roundTrip/2)
	})
}

func TestDatagramsAndConnectionsShareTheUpload(t *testing.T) {
	withPair(t, func(t *testing.T, _ *Network, a, b *Socket) {
		const packetTime = 10 * time.Millisecond
		dialled, accepted := connect(t, a, b)
		a.Host().Limit(Resources{Rate: (SegmentSize + headerSize) * int(time.Second/packetTime)})
		for range 100 {
			assert.Must(t, a.WriteTo(make([]byte, SegmentSize), b.LocalAddr()))
		}
		took := transfer(t, dialled, accepted, 100*SegmentSize)
		queued := int(longestQueue/packetTime) + 1
		assert.Equal(t, "datagrams that were not dropped", len(b.received), queued)
		want := time.Duration(queued+100)*packetTime + roundTrip/2
		assert.AtMost(t, "deviation from the time of all packets", (took - want).Abs(), 2*packetTime)
	})
}

func TestDatagramsAndConnectionsShareTheDownload(t *testing.T) {
	withPair(t, func(t *testing.T, _ *Network, a, b *Socket) {
		const packetTime = 10 * time.Millisecond
		dialled, accepted := connect(t, a, b)
		b.Host().Limit(Resources{DownloadRate: (SegmentSize + headerSize) * int(time.Second/packetTime)})
		for range 100 {
			assert.Must(t, a.WriteTo(make([]byte, SegmentSize), b.LocalAddr()))
		}
		took := transfer(t, dialled, accepted, 1000*SegmentSize)
		queued := int(longestQueue/packetTime) + 1
		assert.Equal(t, "datagrams that were not dropped", len(b.received), queued)
		least := time.Duration(queued+1000) * packetTime
		assert.AtMost(t, "the time of all packets", least, took)
		assert.AtMost(t, "the time with the repeats of dropped segments", took, least*5/4)
	})
}

func TestKilledProcessIsRefusedButAMachineWithoutPowerIsSilent(t *testing.T) {
	withPair(t, func(t *testing.T, _ *Network, a, b *Socket) {
		dialled, _ := connect(t, a, b)
		assert.Equal(t, "refusal of a running process", a.Refused(t.Context(), nil, b.LocalAddr()), false)
		b.Kill()
		_, err := dialled.Read(make([]byte, 1))
		assert.WantError(t, "Read", err, io.EOF)
		_, err = a.Dial(t.Context(), b.LocalAddr())
		assert.WantError(t, "Dial", err, syscall.ECONNREFUSED)
		assert.Equal(t, "refusal of a killed process", a.Refused(t.Context(), nil, b.LocalAddr()), true)

		b.Host().PowerOff()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		assert.Equal(t, "refusal without power", a.Refused(ctx, nil, b.LocalAddr()), false)
		_, err = a.Dial(ctx, b.LocalAddr())
		assert.WantError(t, "Dial without power", err, context.DeadlineExceeded)
	})
}

func TestMachineForgetsItsConnectionsWhenItLosesPower(t *testing.T) {
	withPair(t, func(t *testing.T, _ *Network, a, b *Socket) {
		dialled, accepted := connect(t, a, b)
		b.Host().PowerOff()
		_, err := accepted.Write([]byte{1})
		assert.Must(t, err)
		b.Kill()
		defer b.Host().Listen().Kill()

		assert.Must(t, dialled.SetReadDeadline(time.Now().Add(time.Minute)))
		_, err = dialled.Read(make([]byte, 1))
		assert.WantError(t, "Read", err, os.ErrDeadlineExceeded)
		assert.Must(t, dialled.SetReadDeadline(time.Now().Add(time.Minute)))
		_, err = dialled.Write([]byte{1})
		assert.Must(t, err)
		_, err = dialled.Read(make([]byte, 1))
		assert.WantError(t, "Read after a write", err, syscall.ECONNRESET)
	})
}

func TestFirewallRejectsConnectionsOnAPathThatIsCut(t *testing.T) {
	withPair(t, func(t *testing.T, n *Network, a, b *Socket) {
		n.Change(func(c *Conditions) {
			c.Cut = Cutting(UDP|TCP, func(_, to netip.AddrPort) bool { return to == b.LocalAddr() })
			c.Reject = func(_, _ netip.AddrPort) error { return syscall.EHOSTUNREACH }
		})
		ctx, cancel := context.WithTimeout(t.Context(), 2*roundTrip)
		defer cancel()
		_, err := a.Dial(ctx, b.LocalAddr())
		assert.WantError(t, "Dial", err, syscall.EHOSTUNREACH)
	})
}

func TestWriterWaitsForAReaderUntilItsDeadlineOrAReset(t *testing.T) {
	withPair(t, func(t *testing.T, n *Network, a, b *Socket) {
		dialled, _ := connect(t, a, b)
		assert.Must(t, dialled.SetDeadline(time.Now().Add(time.Minute)))
		_, err := dialled.Write(make([]byte, 4*receiveBuffer))
		assert.WantError(t, "Write", err, os.ErrDeadlineExceeded)
		assert.Must(t, dialled.SetDeadline(time.Time{}))
		time.AfterFunc(time.Second, n.ResetConnections)
		_, err = dialled.Write([]byte{1})
		assert.WantError(t, "Write after a reset", err, syscall.ECONNRESET)
	})
}
