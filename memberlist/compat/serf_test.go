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

func start(t *testing.T, program, name, port string, seeds ...string) *process {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	p := &process{Cmd: exec.CommandContext(ctx, program, append([]string{name, port}, seeds...)...), name: name}
	p.in, _ = p.StdinPipe()
	out, _ := p.StdoutPipe()
	p.out, p.Stderr = bufio.NewScanner(out), t.Output()
	t.Cleanup(func() { cancel(); p.Wait() })
	if err := p.Start(); err != nil || !p.out.Scan() {
		t.Fatal(name, "does not start:", err)
	}
	p.port = p.out.Text()
	return p
}

func (p *process) addr() string { return "127.0.0.1:" + p.port }

// expect reads the events of some processes up to one. No other may be a failure.
func expect(t *testing.T, all []*process, event string) {
	t.Helper()
	for _, p := range all {
		for line := ""; line != event; line = p.out.Text() {
			if strings.HasPrefix(line, "member-failed") || !p.out.Scan() {
				t.Fatalf("%s waits for %q, and got %q", p.name, event, line)
			}
		}
	}
}

func TestSerfFleetIsReplacedOneProcessAtATime(t *testing.T) {
	dir := t.TempDir()
	ours, theirs := filepath.Join(dir, "ours"), filepath.Join(dir, "theirs")
	original, err := withOriginal(dir)
	for program, flags := range map[string][]string{ours: nil, theirs: original} {
		if _, failed := output("go", slices.Concat([]string{"build", "-o", program}, flags, []string{"./member"})...); failed != nil || err != nil {
			t.Fatal(err, failed)
		}
	}
	all := []*process{start(t, theirs, "0", "0")}
	for i := 1; i < 10; i++ {
		all = append(all, start(t, theirs, fmt.Sprint(i), "0", all[0].addr()))
		expect(t, all, fmt.Sprint("member-join ", i))
	}
	replace := func(end func(*process), event string) {
		old := all[0]
		all = all[1:]
		end(old)
		old.Wait()
		expect(t, all, event+" "+old.name)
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
}
