package nodetest

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"
)

// Main runs the tests of a package and exits. They fail if one of them leaves a goroutine behind.
func Main(m *testing.M) {
	CollectRarely()
	before := Goroutines()
	code := m.Run()
	if left := leftBehind(before); left != "" && code == 0 {
		fmt.Fprintf(os.Stderr, "goroutines left behind:\n\n%s\n", left)
		code = 1
	}
	os.Exit(code)
}

// CollectRarely trades memory for a fifth of the CPU time of tests with whole clusters, unless GOGC
// is set. It leaves benchmarks alone, because they measure what users get.
func CollectRarely() {
	flag.Parse()
	if os.Getenv("GOGC") == "" && flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400)
	}
}

// leftBehind returns the stacks of goroutines that were not there before. One
// that is about to end is given a minute to.
func leftBehind(before map[string]string) string {
	for deadline := time.Now().Add(time.Minute); ; runtime.Gosched() {
		var left strings.Builder
		for id, stack := range Goroutines() {
			if _, ok := before[id]; !ok {
				left.WriteString(stack + "\n\n")
			}
		}
		if left.Len() == 0 || time.Now().After(deadline) {
			return left.String()
		}
	}
}

// Goroutines returns the stacks of all goroutines by the id that each begins
// with, but for the one that the fuzzer of the testing package leaves behind to
// wait for signals.
func Goroutines() map[string]string {
	all := make([]byte, 1<<20)
	all = all[:runtime.Stack(all, true)]
	stacks := make(map[string]string)
	for stack := range strings.SplitSeq(strings.TrimSpace(string(all)), "\n\n") {
		if strings.Contains(stack, "os/signal.loop") {
			continue
		}
		id, _, _ := strings.Cut(strings.TrimPrefix(stack, "goroutine "), " ")
		stacks[id] = stack
	}
	return stacks
}
