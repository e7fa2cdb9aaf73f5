package main

import (
	"encoding/base64"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// TestMain lets the test binary be the scheduler, if that is its name.
func TestMain(m *testing.M) {
	if os.Args[0] == "scheduler" {
		main()
		return
	}
	m.Run()
}

// BenchmarkScheduler plays the scenarios with real processes in network namespaces, which needs
// root.
func BenchmarkScheduler(b *testing.B) {
	if os.Getenv("SELKIE_REAL") == "" {
		b.Skip("it needs an idle machine: set SELKIE_REAL=1")
	}
	keyFile := filepath.Join(b.TempDir(), "key")
	assert.Must(b, os.WriteFile(keyFile, []byte(base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32)))), 0o600))
	b.Setenv("SELKIE_KEY_FILE", keyFile)
	for _, s := range scenarios {
		b.Run(s.name, func(b *testing.B) {
			var sum tally
			for b.Loop() {
				c := &realCluster{t: b, dir: b.TempDir(), network: netns.New(b, len(names)), members: make(map[int]*agenttest.Process)}
				for i := range names {
					c.start(i, i > 0)
				}
				one := s.check(b, c)
				sum = tally{sum.ran + one.ran, sum.twice + one.twice, sum.missed + one.missed}
				for i := range names {
					c.kill(i)
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(sum.ran), "ran")
			b.ReportMetric(float64(sum.twice), "twice")
			b.ReportMetric(float64(sum.missed), "missed")
		})
	}
}

// A realCluster runs the program, and reads what it prints.
type realCluster struct {
	t       testing.TB
	dir     string
	network *netns.Network
	members map[int]*agenttest.Process
	all     []*agenttest.Process // including those that have ended
}

func address(member int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 77, 0, byte(1 + member)}), 7946)
}

// seeds returns the addresses of the first two members, or none.
func seeds(wanted bool) []string {
	if !wanted {
		return nil
	}
	return []string{address(0).String(), address(1).String()}
}

func (c *realCluster) start(i int, withSeeds bool) {
	self, err := os.Executable()
	assert.Must(c.t, err)
	args := []string{"scheduler", "-name", names[i], "-bind", address(i).String(), "-dir", filepath.Join(c.dir, names[i]), "-voters", strings.Join(names, ",")}
	cmd := &exec.Cmd{Path: self, Args: append(args, seeds(withSeeds)...), SysProcAttr: &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}}
	c.members[i] = agenttest.StartIn(c.t, names[i], cmd, c.network.Ports[i].Do)
	c.all = append(c.all, c.members[i])
}

func (c *realCluster) stop(i int) { c.members[i].Stop() }
func (c *realCluster) kill(i int) { c.members[i].Kill() }

func (c *realCluster) cut(members ...int) {
	if len(members) == 0 {
		c.network.Lose(c.t)
		return
	}
	var hosts []string
	for _, i := range members {
		hosts = append(hosts, netns.Host(i).String())
	}
	side := "{" + strings.Join(hosts, ", ") + "}"
	c.network.Lose(c.t, "ip saddr "+side+" ip daddr != "+side+" drop", "ip saddr != "+side+" ip daddr "+side+" drop")
}

func (c *realCluster) runs() (runs []jobRun) {
	for _, p := range c.all {
		for line := range strings.Lines(p.Stdout()) {
			var r jobRun
			var due, name string
			_, err := fmt.Sscanf(line, "%s runs on %s with token %d", &due, &name, &r.token)
			assert.Must(c.t, err)
			r.due, err = time.Parse(time.RFC3339, due)
			assert.Must(c.t, err)
			r.member = slices.Index(names, name)
			runs = append(runs, r)
		}
	}
	slices.SortFunc(runs, func(a, b jobRun) int { return a.due.Compare(b.due) })
	return runs
}
