package implementations

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/netns"
	"github.com/selkie-go/selkie/swim"
)

// BenchmarkKill measures the milliseconds from SIGKILL until all other members know, as medians:
// that the process is gone, and that it is down. memberlist is killed at the same time, among 40
// only once. It has the requirements of BenchmarkDetection.
func BenchmarkKill(b *testing.B) {
	for _, c := range []struct {
		size, victims int
		grace         time.Duration
	}{{3, 1, 0}, {6, 1, 0}, {40, 1, 0}, {6, 1, swim.Off}, {40, 1, swim.Off}, {40, 20, 0}} {
		b.Run(fmt.Sprintf("victims=%d/members=%d/grace=%t", c.victims, c.size, c.grace != swim.Off), func(b *testing.B) {
			benchKill(b, newClustersOf(b, c.size, options{Grace: c.grace}, libraries...), c.victims)
		})
	}
}

func benchKill(b *testing.B, c *clusters, victims int) {
	took := map[string][]float64{}
	others := len(c.network.Ports) - 1 // the first member is the seed
	for first := 0; b.Loop(); first += victims {
		pass(3 * time.Second)
		var killed []int
		for i := range victims {
			killed = append(killed, 1+(first+i)%others)
		}
		began := time.Now()
		for _, i := range killed {
			c.signal(b, i, syscall.SIGKILL)
		}
		pass(time.Second) // looking would take a core from the members
		for _, name := range c.libraries {
			took[name+"-ms/down"] = append(took[name+"-ms/down"], c.awaitLast(b, name, killed, began, func(l *life) moments { return l.downs }))
		}
		took["selkie-ms/gone"] = append(took["selkie-ms/gone"], c.awaitLast(b, "selkie", killed, began, func(l *life) moments { return l.gones }))
		if others > 5 { // among many, memberlist can take minutes until all know a restarted member
			c.libraries = []string{"selkie"}
		}
		for _, i := range killed {
			c.killed(b, i)
			c.started(b, i)
		}
		c.awaitOneView(b)
	}
	for unit, values := range took {
		b.ReportMetric(median(values), unit)
	}
	b.ReportMetric(slices.Max(took["selkie-ms/down"]), "selkie-ms/longest")
	b.ReportMetric(0, "ns/op")
}

type moments = map[netip.Addr]time.Time

// awaitLast returns after how many milliseconds the last survivor has reported the last victim. One
// that reports a death without a proof of its own knows then that the process is gone.
func (c *clusters) awaitLast(b *testing.B, name string, victims []int, began time.Time, reports func(*life) moments) float64 {
	b.Helper()
	var last time.Duration
	for i, l := range c.members[name] {
		if slices.Contains(victims, i) {
			continue
		}
		for _, victim := range victims {
			await(b, fmt.Sprintf("member %d of %s knows that %d is gone", i, name, victim), func() bool {
				l.mu.Lock()
				defer l.mu.Unlock()
				at := reports(l)[netns.Host(victim)]
				if at.Before(began) {
					at = l.downs[netns.Host(victim)]
				}
				last = max(last, at.Sub(began))
				return at.After(began)
			})
		}
	}
	return last.Seconds() * 1000
}

// BenchmarkFirstMemberReturns measures the seconds from the start of a first member, which has no
// seed and has been down for 3 to 20 s, until all know each other again.
func BenchmarkFirstMemberReturns(b *testing.B) {
	for _, size := range []int{2, 6, 40} {
		b.Run(fmt.Sprint("members=", size), func(b *testing.B) {
			c := newClustersOf(b, size, options{}, "selkie")
			var took []float64
			for b.Loop() {
				pass(2 * time.Second)
				c.killed(b, 0)
				pass(3*time.Second + rand.N(17*time.Second))
				began := time.Now()
				c.started(b, 0)
				c.awaitOneView(b)
				took = append(took, time.Since(began).Seconds())
			}
			b.ReportMetric(median(took), "s/median")
			b.ReportMetric(slices.Max(took), "s/longest")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// BenchmarkNoDeath counts the deaths that six members report while one after another suffers
// something that is none.
func BenchmarkNoDeath(b *testing.B) {
	for name, suffer := range map[string]func(*clusters, testing.TB, int){
		"leave":   (*clusters).leftAndReturned,
		"restart": (*clusters).restarted,
		"reset":   (*clusters).reset,
		"stop": func(c *clusters, tb testing.TB, i int) {
			c.reset(tb, i)
			c.stopped(tb, i)
			pass(2 * time.Second)
			c.continued(tb, i)
		},
		"reject": (*clusters).rejected,
	} {
		b.Run(name, func(b *testing.B) {
			c, deaths := newClustersOf(b, 6, options{}, "selkie"), 0
			for i := 0; b.Loop(); i++ {
				began := time.Now()
				suffer(c, b, 1+i%5)
				if c.awaitOneView(b); name != "reset" {
					pass(time.Second)
				}
				for k, l := range c.members["selkie"] {
					if n, last := l.forgetDowns(), l.lastDown.Load(); n > 0 {
						deaths += n
						b.Logf("%v after %v began to suffer, %v has %v down: %s", last.Time.Sub(began), netns.Host(1+i%5), netns.Host(k), last.Member.Addr.Addr(), last.Cause)
					}
				}
			}
			b.ReportMetric(float64(deaths), "deaths")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func (c *clusters) leftAndReturned(tb testing.TB, i int) {
	err := c.members["selkie"][i].process.Shutdown()
	if err != nil {
		tb.Fatal(err)
	}
	pass(time.Second) // longer than the grace
	c.started(tb, i)
}

// restarted kills a member, and starts it again so that it has joined within half a second.
func (c *clusters) restarted(tb testing.TB, i int) {
	c.killed(tb, i)
	pass(rand.N(450 * time.Millisecond))
	c.started(tb, i)
}

// reset resets both streams of a member. It is their turn again when they have lasted for a period.
func (c *clusters) reset(tb testing.TB, i int) {
	pass(500 * time.Millisecond)
	err := c.members["selkie"][i].process.Send(resetCommand, "")
	if err != nil {
		tb.Fatal(err)
	}
	pass(time.Millisecond)
}

// rejected lets the firewall of a member reject all traffic for 4 s, after its streams were reset.
func (c *clusters) rejected(tb testing.TB, i int) {
	c.reset(tb, i)
	c.network.Ports[i].Filter(tb, "ip", "input", "reject")
	pass(4 * time.Second)
	c.network.Ports[i].Filter(tb, "ip", "input")
	pass(8 * time.Second) // its health recovers
}
