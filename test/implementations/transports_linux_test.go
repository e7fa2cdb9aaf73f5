package implementations

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/netns"
	"github.com/selkie-go/selkie/transport/tcp"
)

// overTLS is the library of a [program] that uses package tcp with certificates, and no key.
const overTLS = "tls"

const tlsPort = 7948

// BenchmarkTransports runs a cluster over UDP with a key and one over TLS side by side, as real
// processes on the loopback interface of a namespace. It reports for a member the processor time
// until 20 s after the last join, and the median of idle processor time; the heap and stacks that
// TLS adds for each peer; and the median from SIGKILL until all have the member down. It has the
// requirements of BenchmarkDetection. Run it with -benchtime 1x -timeout 1h. For one size, pass
// -bench Transports/members=200.
func BenchmarkTransports(b *testing.B) {
	if os.Getenv("SELKIE_REAL") == "" {
		b.Skip("a busy machine spoils it: see BenchmarkDetection")
	}
	for _, size := range []int{40, 100, 200} {
		b.Run(fmt.Sprint("members=", size), func(b *testing.B) { benchTransports(b, size) })
	}
}

// BenchmarkJoinOverTLS lets 200 real processes join over TLS, with no other cluster beside them,
// and counts the false deaths until 20 s after all know each other. Run it like
// BenchmarkTransports, with -count for several samples.
func BenchmarkJoinOverTLS(b *testing.B) {
	if os.Getenv("SELKIE_REAL") == "" {
		b.Skip("a busy machine spoils it: see BenchmarkDetection")
	}
	c := joinOnLoopback(b, 200, overTLS)
	c.reportFalseDeaths(b)
	b.ReportMetric(c.processorTime(b, overTLS), "tls-join-ms")
	b.ReportMetric(0, "ns/op")
}

func loopbackHost(i int) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 1, byte(1 + i)}) }

// joinOnLoopback starts a cluster for each library, and waits until they have settled.
func joinOnLoopback(b *testing.B, size int, libraries ...string) *clusters {
	c := &clusters{network: netns.New(b, 1), members: map[string][]*life{}, libraries: libraries}
	ca := certtest.NewCA("ca")
	for i := range size {
		var o options
		o.Cert, o.Key, o.CA = ca.Issue(certtest.Member()).Write(b.TempDir(), ca)
		for _, name := range c.libraries {
			l := newLife()
			if err := l.start(c.network.Ports[0], program{Library: name, Host: loopbackHost(i), Seed: loopbackHost(0), Options: o}); err != nil {
				b.Fatal(err)
			}
			b.Cleanup(l.process.Kill)
			defer l.process.Signal(syscall.SIGSTOP) // or the survivors of each kill overload the machine
			c.members[name] = append(c.members[name], l)
		}
		pass(50 * time.Millisecond)
	}
	c.awaitOneView(b)
	pass(20 * time.Second) // so that all have chosen their partners
	return c
}

// reportFalseDeaths reports how many members of each cluster were declared down so far, and the sum
// of the observers that have said so of each.
func (c *clusters) reportFalseDeaths(b *testing.B) {
	for _, name := range c.libraries {
		members := c.members[name]
		victims := map[int]bool{}
		reports := 0
		for _, observer := range members {
			for i := range members {
				if _, isDown := observer.down(loopbackHost(i), time.Time{}); isDown {
					victims[i] = true
				}
			}
			reports += observer.forgetDowns()
		}
		b.ReportMetric(float64(len(victims)), name+"-false-deaths")
		b.ReportMetric(float64(reports), name+"-false-reports")
	}
}

func benchTransports(b *testing.B, size int) {
	c := joinOnLoopback(b, size, "selkie", overTLS)
	results := map[string][]float64{}
	for _, name := range c.libraries {
		results[name+"-join-ms"] = []float64{c.processorTime(b, name)}
	}
	for range 5 {
		const measured = 10 * time.Second
		udp, tls := c.processorTime(b, "selkie"), c.processorTime(b, overTLS)
		pass(measured)
		for name, before := range map[string]float64{"selkie": udp, overTLS: tls} {
			results[name+"-idle-ms/s"] = append(results[name+"-idle-ms/s"], (c.processorTime(b, name)-before)/measured.Seconds())
		}
	}
	if size <= 40 { // in a larger cluster, a member is not connected to all others
		results["tls-KiB/peer"] = []float64{(c.memory(b, overTLS) - c.memory(b, "selkie")) / 1024 / float64(size-1)}
	}
	c.reportFalseDeaths(b)
	for victim := size - 1; victim >= size-5; victim-- {
		for _, name := range c.libraries {
			began, last := time.Now(), time.Duration(0)
			c.members[name][victim].process.Kill()
			pass(2 * time.Second) // looking would take a core from the members
			for _, l := range c.members[name][:victim] {
				await(b, "all know of a death", func() bool {
					at, isDown := l.down(loopbackHost(victim), began)
					last = max(last, at.Sub(began))
					return isDown
				})
			}
			results[name+"-down-ms"] = append(results[name+"-down-ms"], last.Seconds()*1000)
		}
	}
	for unit, values := range results {
		b.ReportMetric(median(values), unit)
	}
	b.ReportMetric(0, "ns/op")
}

// processorTime returns the mean milliseconds that the members of a cluster have used.
func (c *clusters) processorTime(b *testing.B, name string) (sum float64) {
	for _, l := range c.members[name] {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", l.process.PID())) // the pattern is valid
		for _, path := range threads {
			text, _ := os.ReadFile(path) // an empty one fails below
			first, _, _ := strings.Cut(string(text), " ")
			used, err := strconv.ParseFloat(first, 64)
			if err != nil {
				b.Fatal(err)
			}
			sum += used / 1e6
		}
	}
	return sum / float64(len(c.members[name]))
}

// memory lets each member of a cluster reach all others, and returns the median of their bytes.
func (c *clusters) memory(b *testing.B, name string) float64 {
	var all []float64
	for _, l := range c.members[name] {
		report, err := l.process.Report(waitLimit)
		if err != nil {
			b.Fatalf("a member does not reach all others: %v", err)
		}
		all = append(all, float64(report.Memory))
	}
	return median(all)
}

func memoryAfterPings(node *selkie.Node) int {
	for _, m := range slices.Collect(node.Members()) {
		_, _ = node.Ping(context.Background(), m.ID) // it returns with an answer, or when the member is gone
	}
	heap := heapInUse()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return heap + int(m.StackInuse)
}

func listenTLS(p program) (selkie.Transport, error) {
	files, err := tcp.Files(p.Options.Cert, p.Options.Key, p.Options.CA, certtest.Peer)
	if err != nil {
		return nil, err
	}
	return tcp.Listen(netip.AddrPortFrom(p.Host, tlsPort), tcp.Config{TLS: files})
}
