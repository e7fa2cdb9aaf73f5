//go:build unix

package implementations

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
)

// BenchmarkCrowd starts members in one new process for each library and size. They all join the
// first one at once over loopback. Each has two tags. It reports the real time and processor time
// until all know all names. Run it with -benchtime 1x.
func BenchmarkCrowd(b *testing.B) {
	run := func(library string, size int, start starter) {
		b.Run(fmt.Sprint(library, "/", size), func(b *testing.B) {
			alone(b, func() { benchCrowd(b, size, start) })
		})
	}
	run("memberlist", 200, startMemberlist)
	for _, size := range []int{200, 400, 1000} {
		run("selkie", size, startSelkie)
	}
}

// BenchmarkIdle reports what one of 200 idle members costs, in one new process for each library:
// ten seconds after all know each other, and two minutes after that. They join one after another,
// because a mass join of memberlist can overload a small machine for good. Run it with -benchtime
// 1x -timeout 30m.
func BenchmarkIdle(b *testing.B) {
	b.Run("memberlist", func(b *testing.B) { alone(b, func() { benchIdle(b, startMemberlist) }) })
	b.Run("selkie", func(b *testing.B) { alone(b, func() { benchIdle(b, startSelkie) }) })
}

// A starter starts one member with a name and two tags. It joins through the seed unless that is
// empty.
type starter func(tb testing.TB, name, seed string) member

// crowd starts the members of one cluster, with a pause after each.
func (start starter) crowd(tb testing.TB, size int, pause time.Duration) []member {
	var members []member
	var seed string
	for i := range size {
		members = append(members, start(tb, fmt.Sprint("cache-", i), seed))
		seed = members[0].addr
		pass(pause)
	}
	return members
}

// pass waits in real time, because the benchmark measures that.
func pass(d time.Duration) { <-time.After(d) }

// A member is a running member of either library.
type member struct {
	addr  string
	known func() int
	stop  func()
	node  *selkie.Node // nil for memberlist
}

func benchCrowd(b *testing.B, size int, start starter) {
	for range b.N {
		began, cpu := time.Now(), processorTime()
		members := start.crowd(b, size, 0)
		awaitAll(b, members)
		b.ReportMetric(time.Since(began).Seconds(), "s/view")
		b.ReportMetric((processorTime() - cpu).Seconds(), "cpu-s/view")
		if members[0].node != nil {
			pass(10 * time.Second) // lets pending work finish
			reportNodes(b, members)
		}
		for _, m := range members {
			m.stop()
		}
	}
	b.ReportMetric(0, "ns/op")
}

// joinPause is the time between two joins in a cluster whose idle cost is measured. With much less,
// 200 members of memberlist overload two slow cores, and do not agree on their list.
const joinPause = 500 * time.Millisecond

// receiveBuffer is the size in KiB of the buffer that a member of either library reads packets
// into. The nodes of one process share theirs, so it is added to each for a comparison on equal
// terms.
const receiveBuffer = 64

func benchIdle(b *testing.B, start starter) {
	const size, measured = 200, 20 * time.Second
	goroutines, heap := runtime.NumGoroutine(), heapInUse()
	members := start.crowd(b, size, joinPause)
	awaitAll(b, members)
	report := func(age string) {
		cpu := processorTime()
		pass(measured)
		b.ReportMetric((processorTime()-cpu).Seconds()*1000/size/measured.Seconds(), age+"-cpu-ms/node/s")
		perMember := float64(heapInUse()-heap) / 1024 / size
		if members[0].node != nil {
			perMember += receiveBuffer
		}
		b.ReportMetric(perMember, age+"-KiB/node")
	}
	pass(10 * time.Second)
	report("young")
	b.ReportMetric(float64(runtime.NumGoroutine()-goroutines)/size, "goroutines/node")
	if !testing.Short() {
		pass(90 * time.Second)
		report("settled")
	}
	for _, m := range members {
		m.stop()
	}
	b.ReportMetric(0, "ns/op")
}

// awaitAll returns when all members know each other.
func awaitAll(b *testing.B, members []member) {
	b.Helper()
	began := time.Now()
	for _, m := range members {
		for m.known() < len(members) {
			if time.Since(began) > 2*time.Minute {
				b.Fatal("not one view within two minutes")
			}
			pass(5 * time.Millisecond)
		}
	}
}

// reportNodes reports how many datagrams a node sent for names, and how many suspicions were
// refuted.
func reportNodes(b *testing.B, members []member) {
	var datagrams, suspicions uint64
	for _, m := range members {
		datagrams += m.node.Stats().Protocol.Sent[swim.MessageState]
		suspicions += m.node.Self().Incarnation
	}
	b.ReportMetric(float64(datagrams)/float64(len(members)), "name-datagrams/node")
	b.ReportMetric(float64(suspicions), "suspicions")
}

// processorTime returns the processor time of this process.
func processorTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err) // the arguments are valid
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func startSelkie(tb testing.TB, name, seed string) member {
	cfg := selkie.Config{Keys: []selkie.Key{{1}}, Name: name, Tags: map[string]string{"role": "cache", "zone": "eu-west-1a"}}
	if seed != "" {
		cfg.Seeds = []string{seed}
	}
	n, err := selkie.Start(context.Background(), cfg)
	if err != nil {
		tb.Fatal(err)
	}
	known := func() (count int) {
		for m := range n.Members() {
			if m.State == selkie.Alive && m.Name() != "" {
				count++
			}
		}
		return count
	}
	return member{addr: n.Self().Addr().String(), known: known, stop: func() { n.Close() }, node: n}
}

// A tagger is the delegate that gives a member of memberlist the same tags.
type tagger struct{}

func (tagger) NodeMeta(int) []byte             { return []byte("role=cache,zone=eu-west-1a") }
func (tagger) NotifyMsg([]byte)                {}
func (tagger) GetBroadcasts(_, _ int) [][]byte { return nil }
func (tagger) LocalState(bool) []byte          { return nil }
func (tagger) MergeRemoteState([]byte, bool)   {}

func startMemberlist(tb testing.TB, name, seed string) member {
	config := memberlist.DefaultLANConfig()
	config.Name = name
	config.BindAddr = "127.0.0.1"
	config.BindPort = 0
	config.AdvertisePort = 0
	config.SecretKey = make([]byte, 32)
	config.Delegate = tagger{}
	config.LogOutput = io.Discard
	list, err := memberlist.Create(config)
	if err != nil {
		tb.Fatal(err)
	}
	if seed != "" {
		go func() { _, _ = list.Join([]string{seed}) }()
	}
	return member{addr: list.LocalNode().Address(), known: list.NumMembers, stop: func() { _ = list.Shutdown() }}
}

func heapInUse() int {
	runtime.GC()
	runtime.GC() // the second collection empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}
