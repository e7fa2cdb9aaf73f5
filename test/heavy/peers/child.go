//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"runtime/pprof"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A workload is what a client does during one measurement.
type workload struct {
	IsRequest     bool
	Size, Callers int
	Length        time.Duration
}

// A result is what has come of a workload.
type result struct {
	Succeeded, Failed int
	P50, P99          time.Duration
	cpu               time.Duration
}

// runChild starts a server or a client, and writes the server's address. A client then runs each
// workload that it reads.
func runChild(s system, in io.Reader, out io.Writer) {
	var do call
	at := *address
	if *role == "server" {
		at = s.serve(at)
	} else {
		do = s.dial(at)
	}
	if *profile != "" {
		check(pprof.StartCPUProfile(must(os.Create(*profile + *ours + "." + *role))))
		defer pprof.StopCPUProfile()
	}
	results, workloads := json.NewEncoder(out), json.NewDecoder(in)
	check(results.Encode(at))
	for workloads.More() {
		var w workload
		check(workloads.Decode(&w))
		check(results.Encode(w.run(do)))
	}
}

const (
	leastCalls   = 4  // Each caller makes at least this many calls.
	timedCallers = 16 // Only so many callers take the time, which costs CPU time itself.
)

// run lets each caller make one call after another. Each has a deadline, as in a real program.
func (w workload) run(do call) result {
	var isOver atomic.Bool
	time.AfterFunc(w.Length, func() { isOver.Store(true) })
	text := make([]byte, w.Size+w.Callers)
	for i := range text {
		text[i] = byte(1 + i%251)
	}
	var made, failed atomic.Int64
	times := make([][]time.Duration, min(w.Callers, timedCallers))
	var running sync.WaitGroup
	for i := range w.Callers {
		running.Go(func() {
			count := int64(0)
			for ; count < leastCalls || !isOver.Load(); count++ {
				var began time.Time
				if i < len(times) {
					began = time.Now()
				}
				if !w.succeeds(do, text[i:i+w.Size]) {
					failed.Add(1)
				}
				if i < len(times) {
					times[i] = append(times[i], time.Since(began))
				}
			}
			made.Add(count)
		})
	}
	running.Wait()
	all := slices.Concat(times...)
	slices.Sort(all)
	return result{
		Succeeded: int(made.Load() - failed.Load()), Failed: int(failed.Load()),
		P50: all[len(all)/2], P99: all[len(all)*99/100],
	}
}

func (w workload) succeeds(do call, payload []byte) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	answer, err := do(ctx, payload, w.IsRequest)
	if err != nil || !w.IsRequest {
		return err == nil
	}
	return len(answer) == len(payload) && bytes.HasPrefix(answer, payload[:min(len(payload), 16)])
}
