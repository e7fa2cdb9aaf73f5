//go:build unix

package bench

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
// first one at once over loopback. Ours have two tags. It reports the real time and processor time
// until all know all names. Run it with -benchtime 1x.
func BenchmarkCrowd(b *testing.B) {
	run := func(library string, size int, start starter) {
		b.Run(fmt.Sprint(library, "/", size), func(b *testing.B) {
			alone(b, func() { benchCrowd(b, size, start) })
		})
	}
	run("memberlist", 200, memberlistCrowd)
	for _, size := range []int{200, 400, 1000} {
		run("selkie", size, selkieCrowd)
	}
}

// BenchmarkIdle reports what one of 200 idle members costs, in one new process for each library: ten seconds
// after all know each other, and two minutes after that. They join one after another, because a mass join of
// memberlist can overload a small machine for good. Run it with -benchtime 1x -timeout 30m.
func BenchmarkIdle(b *testing.B) {
	b.Run("memberlist", func(b *testing.B) { alone(b, func() { benchIdle(b, memberlistCrowd) }) })
	b.Run("selkie", func(b *testing.B) { alone(b, func() { benchIdle(b, selkieCrowd) }) })
}

// A starter starts the members of one cluster, with a pause after each.
type starter func(tb testing.TB, size int, pause time.Duration) []member

// pass waits in real time, because the benchmark measures that.
func pass(d time.Duration) { <-time.After(d) }

// A member is a running member of either library.
type member struct {
	known func() int
	stop  func()
	node  *selkie.Node // nil for memberlist
}

func benchCrowd(b *testing.B, size int, start starter) {
	for range b.N {
		began, cpu := time.Now(), processorTime()
		members := start(b, size, 0)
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

func benchIdle(b *testing.B, start starter) {
	const size, measured = 200, 20 * time.Second
	goroutines, heap := runtime.NumGoroutine(), heapInUse()
	members := start(b, size, 100*time.Millisecond)
	awaitAll(b, members)
	report := func(age string) {
		cpu := processorTime()
		pass(measured)
		b.ReportMetric((processorTime()-cpu).Seconds()*1000/size/measured.Seconds(), age+"-cpu-ms/node/s")
		b.ReportMetric(float64(heapInUse()-heap)/1024/size, age+"-KiB/node")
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

// reportNodes reports how many datagrams a node sent for names, and how many suspicions were refuted.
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

func selkieCrowd(tb testing.TB, size int, pause time.Duration) []member {
	key := selkie.NewKey()
	var members []member
	var seeds []string
	for i := range size {
		n, err := selkie.Start(context.Background(), selkie.Config{
			Seeds: seeds, Keys: []selkie.Key{key},
			Name: fmt.Sprint("cache-", i), Tags: map[string]string{"role": "cache", "zone": "eu-west-1a"},
		})
		if err != nil {
			tb.Fatal(err)
		}
		if seeds == nil {
			seeds = []string{n.Self().Addr().String()}
		}
		members = append(members, member{
			known: func() int {
				count := 0
				for m := range n.Members() {
					if m.State == selkie.Alive && m.Name() != "" {
						count++
					}
				}
				return count
			},
			stop: func() { n.Close() },
			node: n,
		})
		pass(pause)
	}
	return members
}

func memberlistCrowd(tb testing.TB, size int, pause time.Duration) []member {
	var members []member
	var seed string
	for i := range size {
		config := memberlist.DefaultLANConfig()
		config.Name = fmt.Sprint(i)
		config.BindAddr, config.BindPort, config.AdvertisePort = "127.0.0.1", 0, 0
		config.SecretKey = make([]byte, 32)
		config.LogOutput = io.Discard
		list, err := memberlist.Create(config)
		if err != nil {
			tb.Fatal(err)
		}
		if seed == "" {
			seed = list.LocalNode().Address()
		} else {
			go func() { _, _ = list.Join([]string{seed}) }()
		}
		members = append(members, member{
			known: list.NumMembers,
			stop:  func() { _ = list.Shutdown() },
		})
		pass(pause)
	}
	return members
}

func heapInUse() int {
	runtime.GC()
	runtime.GC() // the second collection empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}
