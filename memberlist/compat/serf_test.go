package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

type process struct {
	*exec.Cmd
	name, port string
	in         io.WriteCloser
	out        *bufio.Scanner
}

func start(t testing.TB, program, name, port string, args ...string) *process {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	p := &process{Cmd: exec.CommandContext(ctx, program, append([]string{name, port}, args...)...), name: name}
	p.in, _ = p.StdinPipe()
	out, _ := p.StdoutPipe()
	p.out = bufio.NewScanner(out)
	t.Cleanup(func() { cancel(); p.Wait() })
	if err := p.Start(); err != nil || !p.out.Scan() {
		t.Fatal(name, "does not start:", err)
	}
	p.port = p.out.Text()
	return p
}

func (p *process) addr() string { return "127.0.0.1:" + p.port }

// expect reads the events of some processes up to one. No other may be a failure, except that of
// the member whose leave is expected. Serf reports one if the goodbye overtakes the intent to
// leave, also among originals. The result says whether that has happened.
func expect(t testing.TB, all []*process, event string) (wasOvertaken bool) {
	t.Helper()
	earlyGoodbye := strings.Replace(event, "member-leave", "member-failed", 1)
	for _, p := range all {
		for line := ""; line != event; line = p.out.Text() {
			wasOvertaken = wasOvertaken || line == earlyGoodbye
			isFailure := strings.HasPrefix(line, "member-failed") && line != earlyGoodbye
			if isFailure || !p.out.Scan() {
				t.Fatalf("%s waits for %q, and got %q", p.name, event, line)
			}
		}
	}
	return wasOvertaken
}

// build builds a program with both libraries. The arguments end with its package.
func build(t testing.TB, v versions, args ...string) (ours, theirs string) {
	dir := t.TempDir()
	ours, theirs = filepath.Join(dir, "ours"), filepath.Join(dir, "theirs")
	original, err := v.withOriginal(dir)
	for program, flags := range map[string][]string{ours: v.withOurs(), theirs: original} {
		if _, failed := output("go", slices.Concat([]string{"build", "-o", program}, flags, args)...); failed != nil || err != nil {
			t.Fatal(err, failed)
		}
	}
	return ours, theirs
}

func fleet(t testing.TB, program string, size int) []*process {
	all := []*process{start(t, program, "0", "0")}
	for i := 1; i < size; i++ {
		all = append(all, start(t, program, fmt.Sprint(i), "0", all[0].addr()))
		expect(t, all, fmt.Sprint("member-join ", i))
	}
	return all
}

// BenchmarkKill measures how long it takes until all Serf processes know that one was killed.
func BenchmarkKill(b *testing.B) {
	ours, theirs := build(b, versions{}, "./member")
	for _, size := range []int{5, 40} {
		for _, program := range []string{ours, theirs} {
			b.Run(fmt.Sprint(size, "/", filepath.Base(program)), func(b *testing.B) {
				all := fleet(b, program, size)
				var took []float64
				for range 5 {
					<-time.After(6 * time.Second)
					victim, began := all[0], time.Now()
					victim.Process.Kill()
					expect(b, all[1:], "member-failed "+victim.name)
					took = append(took, time.Since(began).Seconds())
					all = append(all[1:], start(b, program, victim.name+"+", "0", all[1].addr()))
				}
				slices.Sort(took)
				b.ReportMetric(took[len(took)/2], "median-s")
			})
		}
	}
}

func TestSerfFleetIsReplacedOneProcessAtATime(t *testing.T) {
	ours, theirs := build(t, versions{}, "./member")
	all := fleet(t, theirs, 10)
	overtaken := 0
	replace := func(end func(*process), event string) {
		old := all[0]
		all = all[1:]
		end(old)
		old.Wait()
		if expect(t, all, event+" "+old.name) {
			overtaken++
		}
		all = append(all, start(t, ours, old.name, old.port, all[0].addr()))
		expect(t, all, "member-join "+old.name)
		for _, from := range []*process{all[0], all[9]} {
			fmt.Fprintln(from.in, from.name+old.name)
			expect(t, all, "user "+from.name+old.name)
		}
	}
	for i := range 11 {
		if i == 5 { // an original is killed
			replace(func(p *process) { p.Process.Kill() }, "member-failed")
		} else {
			replace(func(p *process) { p.in.Close() }, "member-leave")
		}
	}
	if overtaken > 2 { // Even on a busy machine, only about one leave in 40 is overtaken.
		t.Errorf("%d of 10 leaves were first reported as failures", overtaken)
	}
}
