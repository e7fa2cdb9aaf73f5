// Compat runs the tests of programs that use hashicorp/memberlist, on selkie's and on the original, and
// prints a table of both. For current dskit the original is Grafana's fork. It fails if a test passes
// only with the original. Run it in its directory:
//
//	GOWORK=off go run . [-runs N] [-run REGEXP] [PROGRAM...]
package main

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

type suite struct {
	program, pkg string
	jobs         int // tests at a time; 1 if they use fixed ports
	versions
}

// versions say what a program is built with.
type versions struct {
	file     string // the go.mod; "go.mod" if empty
	original string // what replaces hashicorp/memberlist in the original build, if anything
}

var (
	grafana = versions{file: "versions/grafana.mod"}
	// fork has the version of Grafana's fork that the go.mod of dskit names.
	fork = versions{grafana.file, "github.com/grafana/memberlist@v0.3.1-0.20260515134459-1798cf41aca7"}
)

var suites = []suite{
	{"serf", "github.com/hashicorp/serf/serf", 1, versions{}},
	{"alertmanager", "github.com/prometheus/alertmanager/cluster", 1, versions{}},
	{"dskit-2025", "github.com/grafana/dskit/kv/memberlist", 4, versions{}},
	{"dskit", "github.com/grafana/dskit/kv/memberlist", 1, fork},
	{"ckit", "github.com/grafana/ckit", 4, grafana},
	{"ckit", "github.com/grafana/ckit/internal/gossiphttp", 4, grafana},
	{"ckit", "github.com/grafana/ckit/internal/messages", 4, grafana},
	{"olric", "github.com/olric-data/olric/internal/discovery", 4, versions{}},
	{"olric", "github.com/olric-data/olric/internal/cluster/routingtable", 4, versions{}},
}

// flaky are the tests that sometimes fail on the original too, on a busy machine. They get flakyRuns
// tries.
var flaky = []string{
	"TestSerf_eventsUser",
	"TestSerf_eventsLeave_avoidInfiniteLeaveRebroadcast",
	"TestSerf_Join_IgnoreOld",
	"TestSerf_ListKeys",
}

const flakyRuns = 5

// tries returns how often a test may run until it passes.
func tries(name string) int {
	if slices.Contains(flaky, name) {
		return max(*runs, flakyRuns)
	}
	return *runs
}

var (
	runs    = flag.Int("runs", 3, "how often a test may run until it passes, unless it is known to be flaky")
	pattern = flag.String("run", "^Test", "the tests to run")
	quick   = flag.Bool("quick", false, "run on the original only what fails on selkie")
	strict  = flag.Bool("strict", false, "fail also if a test fails with both, or if no test matches")
)

// table gets the results.
var table io.Writer = os.Stdout

func main() {
	flag.Parse()
	log.SetFlags(0)
	work, err := os.MkdirTemp("", "compat")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Fprintf(table, "%-63s %5s %9s %9s\n", "passed at once + in a later run", "tests", "selkie", "original")
	for _, s := range suites {
		if flag.NArg() == 0 || slices.Contains(flag.Args(), s.program) {
			err = errors.Join(err, s.compare(work))
		}
	}
	if os.RemoveAll(work); err != nil {
		log.Fatal(err)
	}
}

func output(program string, args ...string) (string, error) {
	c := exec.Command(program, args...)
	c.Stderr = os.Stderr
	text, err := c.Output()
	return string(bytes.TrimSpace(text)), err
}

func (v versions) modFile() string { return cmp.Or(v.file, "go.mod") }

// withOurs returns the flags that build with selkie's module.
func (v versions) withOurs() []string { return []string{"-modfile", v.modFile()} }

// withOriginal writes a go.mod without our replace line, and returns the flags that build with it.
func (v versions) withOriginal(work string) ([]string, error) {
	for _, ending := range []string{".mod", ".sum"} {
		text, err := os.ReadFile(strings.TrimSuffix(v.modFile(), ".mod") + ending)
		if err = errors.Join(err, os.WriteFile(filepath.Join(work, "go"+ending), text, 0o600)); err != nil {
			return nil, err
		}
	}
	file, edit := filepath.Join(work, "go.mod"), "-dropreplace=github.com/hashicorp/memberlist"
	if v.original != "" {
		edit = "-replace=github.com/hashicorp/memberlist=" + v.original
	}
	_, err := output("go", "mod", "edit", edit, file)
	return []string{"-mod=mod", "-modfile", file}, err
}

func (s suite) compare(work string) error {
	ours, err := s.test(work, *pattern, s.withOurs()...)
	if err != nil {
		return err
	}
	if *strict && ours.tests == 0 {
		return fmt.Errorf("no test of %s matches %s", s.pkg, *pattern)
	}
	var theirs result
	if again := *pattern; !*quick || len(ours.failed) > 0 {
		if *quick {
			again = "^(" + strings.Join(slices.Sorted(maps.Keys(ours.failed)), "|") + ")$"
		}
		flags, err := s.withOriginal(work)
		if err == nil {
			theirs, err = s.test(work, again, flags...)
		}
		if err != nil {
			return err
		}
	}
	fmt.Fprintf(table, "%-12s %-50s %5d %9v %9v\n", s.program, strings.TrimPrefix(s.pkg, "github.com/"), ours.tests, ours, theirs)
	for _, retried := range slices.Sorted(slices.Values(ours.retried)) {
		fmt.Fprintf(table, "  %s\n", retried)
	}
	for name, said := range ours.failed {
		switch {
		case theirs.failed[name] != "" && *strict:
			err = errors.Join(err, fmt.Errorf("%s fails with both:\n%s", name, said[max(0, len(said)-2000):]))
		case theirs.failed[name] != "":
			fmt.Fprintf(table, "  %s fails with both\n", name)
		default:
			err = errors.Join(err, fmt.Errorf("%s passes only with the original:\n%s", name, said[max(0, len(said)-2000):]))
		}
	}
	return err
}

// A result is that of a suite with one implementation.
type result struct {
	tests, atOnce int
	failed        map[string]string // in all runs, with the output
	retried       []string          // a sentence for each test that passed in a later run
}

func (r result) String() string {
	if r.tests == 0 {
		return "-"
	}
	return fmt.Sprintf("%d + %d", r.atOnce, r.tests-r.atOnce-len(r.failed))
}

// test builds a suite, and runs each test in a process of its own, so that a panic fails no other.
func (s suite) test(work, pattern string, flags ...string) (result, error) {
	program := filepath.Join(work, "tests")
	if _, err := output("go", slices.Concat([]string{"test", "-c", "-vet=off", "-o", program}, flags, []string{s.pkg})...); err != nil {
		return result{}, err
	}
	dir, dirErr := output("go", slices.Concat([]string{"list", "-f", "{{.Dir}}"}, flags, []string{s.pkg})...)
	names, err := output(program, "-test.list", pattern)
	r := result{failed: map[string]string{}}
	var mu sync.Mutex
	var all sync.WaitGroup
	room := make(chan struct{}, s.jobs)
	for name := range strings.FieldsSeq(names) {
		room <- struct{}{}
		all.Go(func() {
			failures, said := try(program, dir, name)
			<-room
			mu.Lock()
			defer mu.Unlock()
			switch r.tests++; failures {
			case 0:
				r.atOnce++
			case tries(name):
				r.failed[name] = said
			default:
				r.retried = append(r.retried, fmt.Sprintf("%s passed on try %d of %d", name, failures+1, tries(name)))
			}
		})
	}
	all.Wait()
	return r, errors.Join(dirErr, err)
}

// try runs a test until it passes, and returns how often it failed.
func try(program, dir, name string) (failures int, said string) {
	for ; failures < tries(name); failures++ {
		c := exec.Command(program, "-test.run", "^"+name+"$", "-test.timeout", time.Minute.String())
		c.Dir = dir
		text, err := c.CombinedOutput()
		if err == nil {
			break
		}
		said = fmt.Sprintf("%s%v", text, err)
	}
	return failures, said
}
