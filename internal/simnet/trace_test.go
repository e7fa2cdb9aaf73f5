package simnet

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestTraceTellsRunsApartAndIsTheSameForEqualOnes(t *testing.T) {
	send := func(from, to *Socket, payloads ...string) {
		for _, p := range payloads {
			from.WriteTo([]byte(p), to.LocalAddr())
		}
	}
	stream := func(t *testing.T, a, b *Socket, payload string) {
		dialled, _ := connect(t, a, b)
		dialled.Write([]byte(payload))
	}
	runs := map[string]func(t *testing.T, a, b *Socket){
		"nothing":          func(*testing.T, *Socket, *Socket) {},
		"datagrams":        func(_ *testing.T, a, b *Socket) { send(a, b, "x", "y") },
		"another order":    func(_ *testing.T, a, b *Socket) { send(a, b, "y", "x") },
		"other bytes":      func(_ *testing.T, a, b *Socket) { send(a, b, "x", "z") },
		"another sender":   func(_ *testing.T, _, b *Socket) { send(b, b, "x", "y") },
		"another receiver": func(_ *testing.T, a, _ *Socket) { send(a, a, "x", "y") },
		"a later time":     func(_ *testing.T, a, b *Socket) { time.Sleep(time.Nanosecond); send(a, b, "x", "y") },
		"a handshake":      func(t *testing.T, a, b *Socket) { stream(t, a, b, "") },
		"a stream":         func(t *testing.T, a, b *Socket) { stream(t, a, b, "x") },
		"another stream":   func(t *testing.T, a, b *Socket) { stream(t, a, b, "y") },
	}
	names := make(map[uint64]string)
	for name, run := range runs {
		var traces [2]Trace
		for i := range traces {
			withPair(t, func(t *testing.T, n *Network, a, b *Socket) {
				n.StartTrace()
				run(t, a, b)
				synctest.Wait()
				traces[i] = n.Trace()
			})
		}
		assert.Equal(t, "second trace of "+name, traces[1], traces[0])
		if other, ok := names[traces[0].Hash]; ok {
			t.Errorf("%s and %s have the same hash", name, other)
		}
		names[traces[0].Hash] = name
	}
}

func TestTraceCountsOnlyWhatIsSentAfterItsStart(t *testing.T) {
	withPair(t, func(t *testing.T, n *Network, a, b *Socket) {
		assert.Must(t, a.WriteTo([]byte("before"), b.LocalAddr()))
		assert.Equal(t, "trace before the start", n.Trace(), Trace{})
		n.StartTrace()
		assert.Must(t, a.WriteTo([]byte("after"), b.LocalAddr()))
		assert.Equal(t, "packets and bytes", []int{n.Trace().Packets, n.Trace().Bytes}, []int{1, len("after")})
	})
}
