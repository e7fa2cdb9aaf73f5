package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/swim"
)

// A memoryRig is an agent with every feature on, and a member in this process that loads it.
type memoryRig struct {
	b      *testing.B
	agent  *agenttest.Process
	socket agenttest.Socket
	api    *client.Client
	id     selkie.ID
	dns    string

	driver *selkie.Node
	loop   *loop.Loop   // of the driver
	client *peer.Client // of the driver
	// generation is that of the latest members that the driver has made up.
	generation uint64
}

func newMemoryRig(b *testing.B) *memoryRig {
	b.Helper()
	dir, key := clitest.SocketDir(b), selkie.NewKey()
	r := &memoryRig{b: b, socket: agenttest.Socket(filepath.Join(dir, "a.sock")), dns: "127.0.0.86:8653"}
	assert.Must(b, os.WriteFile(filepath.Join(dir, "key"), []byte(key.Reveal()), 0o600))
	self, err := os.Executable() // a test binary is selkie if that is its name
	assert.Must(b, err)
	args := strings.Fields("selkie agent --name a --bind 127.0.0.1:0 --key-file key --data-dir data --voters a --log-level error " +
		"--service web=8080 --check web=exec=true --on-event conflict:true --dns " + r.dns + " --admin " + r.socket.URL())
	r.agent = agenttest.Start(b, "agent", &exec.Cmd{Path: self, Args: args, Dir: dir})
	at := r.agent.AwaitAddr()
	r.api = newRemote(r.socket.URL()).Client
	ctx := testhook.With(b.Context(), testhook.Hooks{Built: func(parts ...any) {
		for _, part := range parts {
			switch part := part.(type) {
			case *loop.Loop:
				r.loop = part
			case *peer.Client:
				r.client = part
			}
		}
	}})
	r.driver, err = selkie.Start(ctx, selkie.Config{Cluster: "default", Keys: []selkie.Key{key}})
	assert.Must(b, err)
	b.Cleanup(func() { r.driver.Close() })
	ctx, cancel := context.WithTimeout(ctx, clitest.WaitLimit)
	defer cancel()
	assert.Must(b, r.driver.Join(ctx, at))
	m, _ := r.driver.Member(netip.MustParseAddrPort(at))
	r.id = m.ID
	return r
}

// churnMembers fills the history of failures: 4,096 members join and leave eight times each.
func (r *memoryRig) churnMembers() {
	const members, episodes, inPacket = 4096, 8, 32
	for range episodes {
		r.generation += 1000
		for first := 0; first < members; first += inPacket {
			for _, state := range []swim.State{swim.Alive, swim.Left} {
				r.gossip(first, inPacket, state)
			}
			_, err := r.driver.Ping(r.b.Context(), r.id) // so that no packet is dropped
			assert.Must(r.b, err)
		}
	}
}

// gossip tells the agent of some members on loopback.
func (r *memoryRig) gossip(first, count int, state swim.State) {
	self := r.driver.Self()
	p := &swim.Packet[swim.ID]{Header: swim.Header[swim.ID]{Src: self.ID, Dst: r.id, Message: swim.MessageGossip}}
	for i := first; i < first+count; i++ {
		id, err := swim.NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 86, byte(i >> 8), byte(i)}), 9), r.generation)
		assert.Must(r.b, err)
		p.Updates = append(p.Updates, swim.Update[swim.ID]{Member: swim.Member[swim.ID]{ID: id, State: state}})
	}
	packet, err := swim.Compact().Append(nil, 1200, p)
	assert.Must(r.b, err)
	assert.Must(r.b, r.loop.Do(func() { r.client.Datagrams().Send(r.id, link.ChannelProtocol, packet) }))
}

// repeat calls a function so many times, on a few goroutines.
func (r *memoryRig) repeat(count int, f func(ctx context.Context, i int) error) {
	const workers = 8
	var all sync.WaitGroup
	for w := range workers {
		all.Go(func() {
			for i := w; i < count; i += workers {
				ctx, cancel := context.WithTimeout(r.b.Context(), clitest.WaitLimit)
				err := f(ctx, i)
				cancel()
				if err != nil {
					r.b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
}

// driveToTheLimits uses each feature until its log, history or cache is full.
func (r *memoryRig) driveToTheLimits(round int) {
	const remembered, logged = 1 << 14, 1024
	r.churnMembers()
	r.repeat(remembered, func(ctx context.Context, _ int) error { return r.driver.Send(ctx, r.id, []byte("small")) })
	r.repeat(remembered, func(ctx context.Context, _ int) error {
		_, _ = r.driver.Request(ctx, r.id, []byte("small")) // The agent has no handler, and remembers its refusal.
		return ctx.Err()
	})
	r.repeat(logged, func(ctx context.Context, _ int) error { return r.driver.Send(ctx, r.id, make([]byte, 8<<10)) })
	r.repeat(200, func(ctx context.Context, i int) error {
		name := fmt.Sprint("job-", round, "-", i)
		if _, err := r.api.AcquireLease(ctx, name, "holder", clitest.WaitLimit/2); err != nil {
			return err
		}
		return r.api.ReleaseLease(ctx, name, "holder")
	})
	r.repeat(200, func(ctx context.Context, i int) error {
		s := selkie.Service{Name: fmt.Sprint("db-", round), Addr: netip.AddrPortFrom(netip.Addr{}, uint16(1000+i))}
		if err := r.api.Register(ctx, s, time.Minute); err != nil {
			return err
		}
		_, err := r.api.Deregister(ctx, s)
		return err
	})
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, r.dns)
	}}
	r.repeat(200, func(ctx context.Context, i int) error {
		_, _ = resolver.LookupHost(ctx, fmt.Sprint("none-", round, "-", i, ".selkie.internal.")) // There is no such service.
		_, err := resolver.LookupHost(ctx, "web.selkie.internal.")
		return err
	})
	r.repeat(1000, func(_ context.Context, i int) error {
		return r.driver.Map("settings").Set(strconv.Itoa(i%100), make([]byte, 1000))
	})
	assert.Must(r.b, r.driver.Broadcast([]byte("done")))
	assert.Must(r.b, r.driver.Sync(r.b.Context()))
}

// liveHeap returns the bytes of the agent's heap after a collection.
func (r *memoryRig) liveHeap() float64 {
	body, err := r.socket.Open(r.b.Context(), "GET", "/debug/pprof/heap?gc=1&debug=1", nil)
	assert.Must(r.b, err)
	defer body.Close()
	profile, err := io.ReadAll(body)
	assert.Must(r.b, err)
	heap, err := strconv.ParseFloat(part(r.b, string(profile), `^# HeapAlloc = (\d+)`), 64)
	assert.Must(r.b, err)
	return heap
}

// report records the agent's live heap, and the peak of its resident memory. The heap is the least
// of some readings, because the agent may just be saving its history.
func (r *memoryRig) report(when string) {
	heap := r.liveHeap()
	for range 20 {
		heap = min(heap, r.liveHeap())
	}
	peak, err := strconv.ParseFloat(part(r.b, clitest.MustRead(r.b, fmt.Sprintf("/proc/%d/status", r.agent.Cmd.Process.Pid)), `^VmHWM:\s+(\d+)`), 64)
	assert.Must(r.b, err)
	r.b.ReportMetric(heap/(1<<20), "MiB-heap-"+when)
	r.b.ReportMetric(peak/(1<<10), "MiB-peak-"+when)
}

// BenchmarkAgentMemory drives an agent to the limits of its logs, histories and caches, in eleven
// rounds.
func BenchmarkAgentMemory(b *testing.B) {
	for b.Loop() {
		r := newMemoryRig(b)
		r.report("idle")
		for round := 1; round <= 11; round++ {
			r.driveToTheLimits(round)
			if round == 1 || round == 2 || round == 11 {
				r.report(fmt.Sprint("round-", round))
			}
		}
	}
}

// BenchmarkFlappingServiceMemory measures an agent with 120 services, one of which fails and
// recovers until the histories are full.
func BenchmarkFlappingServiceMemory(b *testing.B) {
	const services, failures = 120, 1100
	for b.Loop() {
		r := newMemoryRig(b)
		var s selkie.Service
		for i := range uint16(services) {
			s = selkie.Service{Name: fmt.Sprint("service-", i), Addr: netip.AddrPortFrom(netip.Addr{}, 1000+i)}
			assert.Must(b, r.api.Register(b.Context(), s, time.Hour))
		}
		r.report("idle")
		for range failures {
			for _, failure := range []string{"timeout", ""} {
				s.Failure = failure
				assert.Must(b, r.api.Register(b.Context(), s, time.Hour))
			}
		}
		r.report("flapped")
	}
}
