package swim

import (
	"fmt"
	"testing"

	"github.com/selkie-go/selkie/internal/sketch"
)

// BenchmarkDigestChange measures what a change of one member costs the digest.
func BenchmarkDigestChange(b *testing.B) {
	for _, n := range []int{1000, 100_000} {
		b.Run(fmt.Sprintf("N=%d", n), func(b *testing.B) {
			x := newBench(b, n, &silence{})
			c := x.core
			b.ReportAllocs()
			slot := uint32(0)
			for b.Loop() {
				c.members.at(slot).meta++
				c.members.updateDigest(slot)
				if slot += 7; slot >= c.members.slots {
					slot -= c.members.slots
				}
			}
		})
	}
}

// BenchmarkSyncAnswer measures the answer to a sync: a sketch of all members, and the
// records of the difference.
func BenchmarkSyncAnswer(b *testing.B) {
	for _, n := range []int{1000, 100_000} {
		b.Run(fmt.Sprintf("N=%d", n), func(b *testing.B) {
			x := newBench(b, n, &silence{})
			c := x.core
			slot := c.members.active.slots[0]
			peer := c.members.at(slot)
			other := newBench(b, n, &silence{}).core
			for i := range 20 {
				other.members.at(uint32(100+i)).meta++
			}
			key := sketch.Key{1, 2}
			other.sync.sketchAll(key, 80)
			body := appendCells(nil, key, 0, other.sync.sketch.Cells, false)
			packet, err := c.codec.Append(nil, 1400, &Packet[ID]{
				Header:   Header[ID]{Src: peer.id, SrcIncarnation: peer.inc, Dst: c.self.id, Message: MessageSync, Number: 1},
				Payloads: [][]byte{body},
			})
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				c.sync.budget = rateLimit{}
				if err := c.HandleData(packet, x.rt); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
