//go:build linux

// Command tables measures package keyed beside Redis with a replica, in real processes on
// 127.71.0.0/16. It needs redis-server on the PATH, and a quiet machine.
//
//	tables [flags] cpu | memory | changes
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/selkie-go/selkie/internal/dev/counters"
)

var (
	callers = flag.String("callers", "1,16,256", "the numbers of calls at once")
	rows    = flag.String("rows", "", "measure only the rows whose names match this `regexp`")
	length  = flag.Duration("time", time.Second, "the length of one measurement")
	rounds  = flag.Int("rounds", 5, "the measurements of each cell")
	keys    = flag.Int("keys", 1_000_000, "the counters in the table, for memory and changes")
	profile = flag.String("profile", "", "the prefix of files for CPU profiles")
)

func main() {
	counters.Main()
	flag.Parse()
	measure, isKnown := map[string]func(){"cpu": measureCPU, "memory": measureMemory, "changes": measureChanges}[flag.Arg(0)]
	if !isKnown {
		log.Fatal("usage: tables [flags] cpu | memory | changes")
	}
	measure()
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func say(format string, args ...any) { fmt.Fprintf(os.Stdout, format+"\n", args...) }

// cpuOf returns the CPU time of some processes so far.
func cpuOf(pids []int) (sum time.Duration) {
	for _, pid := range pids {
		clock := int32(^pid<<3 | 2) // This is what clock_getcpuclockid returns.
		var t unix.Timespec
		check(unix.ClockGettime(clock, &t))
		sum += time.Duration(t.Nano())
	}
	return sum
}

func residentMB(pids []int) int {
	bytes := 0
	for _, pid := range pids {
		fields := strings.Fields(string(must(os.ReadFile(fmt.Sprint("/proc/", pid, "/statm")))))
		bytes += must(strconv.Atoi(fields[1])) * os.Getpagesize()
	}
	return bytes / 1e6
}

// A row is one kind of call to one system. run returns how many calls were answered.
type row struct {
	name string
	pids []int
	run  func(callers int) int
}

func measureCPU() {
	c, pair := startCluster(), startPair()
	defer c.stop()
	defer pair.stop()
	const counterKeys, blobKeys = 10_000, 200
	ours := func(name string, from *counters.Process, call counters.Call, keys int) row {
		return row{name, append(c.pids(), c.client.PID()), func(callers int) int {
			from.Begin(counters.Load{Call: call, Callers: callers, Keys: keys, Prefix: "user:"})
			time.Sleep(*length)
			return answered(from.End())
		}}
	}
	theirs := func(name string, call redisCall, keys int) row {
		return row{name, append(pair.pids(), os.Getpid()), func(callers int) int { return pair.load(call, callers, keys) }}
	}
	all := slices.DeleteFunc([]row{
		theirs("Redis: INCR and WAIT", pair.increment, counterKeys),
		ours("increment, many keys", c.client, counters.Add, counterKeys),
		ours("increment of one hot key", c.client, counters.Add, 1),
		ours("increment inside a host", c.hosts[0], counters.Add, counterKeys),
		ours("bare Request", c.client, counters.Echo, counterKeys),
		ours("Get", c.client, counters.Get, counterKeys),
		theirs("Redis: SET of 100 kB and WAIT", pair.setBlob, blobKeys),
		ours("Set of 100 kB", c.client, counters.SetBlob, blobKeys),
		theirs("Redis: GET of 100 kB", pair.getBlob, blobKeys),
		ours("Get of 100 kB", c.client, counters.GetBlob, blobKeys),
	}, func(r row) bool { return !regexp.MustCompile(*rows).MatchString(r.name) })
	for count := range strings.SplitSeq(*callers, ",") {
		printCosts(all, must(strconv.Atoi(count)))
	}
}

// printCosts lets the rows take turns, so that they meet the same load. Each ratio refers to the
// latest row of Redis, or of the bare request.
func printCosts(all []row, callers int) {
	costs := make([][]float64, len(all))
	for round := range 1 + *rounds {
		for i, r := range all {
			before := cpuOf(r.pids)
			calls := r.run(callers)
			if round > 0 { // The first round opens connections and grows buffers.
				costs[i] = append(costs[i], (cpuOf(r.pids)-before).Seconds()*1e6/float64(calls))
			}
		}
	}
	base := 0.0
	for i, r := range all {
		slices.Sort(costs[i])
		median := costs[i][len(costs[i])/2]
		if base == 0 || strings.HasPrefix(r.name, "Redis") || strings.HasPrefix(r.name, "bare") {
			base = median
		}
		say("%3d callers  %-30s %7.1f µs (%.1f to %.1f)  %.2f", callers, r.name, median, costs[i][0], slices.Max(costs[i]), median/base)
	}
}

func measureMemory() {
	c := startCluster()
	empty := residentMB(c.pids())
	c.fill(*keys)
	say("keyed: %d MB resident, of which %d when empty", residentMB(c.pids()), empty)
	began := time.Now()
	say("it lists %d keys in %v", c.client.Count(), time.Since(began))
	began, before := time.Now(), cpuOf(c.pids())
	c.join()
	say("a fourth host joins in %v, for %v of CPU time", time.Since(began), cpuOf(c.pids())-before)
	c.stop()

	pair := startPair()
	defer pair.stop()
	empty = residentMB(pair.pids())
	pair.fill(*keys)
	say("Redis: %d MB resident, of which %d when empty", residentMB(pair.pids()), empty)
}

// measureChanges changes the hosts while 16 callers count, beside keys that nobody touches.
func measureChanges() {
	c := startCluster()
	defer c.stop()
	c.fill(*keys)
	for round := range *rounds {
		for _, change := range []struct {
			name string
			run  func()
		}{{"nothing", func() {}}, {"join", c.join}, {"leave", c.leave}, {"join", c.join}, {"kill", c.kill}} {
			prefix := fmt.Sprint(round, change.name, c.started)
			c.client.Begin(counters.Load{Callers: 16, Keys: 1000, Prefix: prefix, Pause: 2 * time.Millisecond, IsAudited: true})
			time.Sleep(*length / 2)
			began := time.Now()
			change.run()
			took := time.Since(began)
			time.Sleep(*length / 2)
			r := c.client.End()
			say("%-8s %5.1f s, slowest call %4d ms, %d answered, %d failed, %d lost, %d doubled %s",
				change.name, took.Seconds(), r.Slowest.Milliseconds(), r.Answered, r.Failed, r.Lost, r.Doubled, r.FirstError)
		}
	}
}
