//go:build !armonmetrics

package memberlist

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-metrics"
)

// A sink keeps the values of the metrics that have the label of its option, by type, name and other
// labels.
type sink struct {
	metrics.BlackholeSink
	mu     sync.Mutex
	values map[string][]float32
}

var watched = metrics.Label{Name: "member", Value: "watched"}

// newSink returns the sink of the process, until the test ends.
func newSink(t *testing.T) *sink {
	s := &sink{values: map[string][]float32{}}
	use := func(s metrics.MetricSink) {
		if _, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true, TimerGranularity: time.Millisecond}, s); err != nil {
			t.Fatal(err)
		}
	}
	use(s)
	t.Cleanup(func() { use(new(metrics.BlackholeSink)) })
	return s
}

// watch is the option for the member whose metrics are kept.
func watch(m *machine) { m.conf.MetricLabels = []metrics.Label{watched} }

func (s *sink) keep(kind string, key []string, value float32, labels []metrics.Label) {
	if len(labels) == 0 || labels[0] != watched || key[0] != "memberlist" {
		return
	}
	name := kind + " " + strings.Join(key[1:], ".")
	for _, l := range labels[1:] {
		name += " " + l.Name + "=" + l.Value
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.values[name] = append(s.values[name], value)
}

func (s *sink) IncrCounterWithLabels(key []string, value float32, labels []metrics.Label) {
	s.keep("counter", key, value, labels)
}

func (s *sink) SetGaugeWithLabels(key []string, value float32, labels []metrics.Label) {
	s.keep("gauge", key, value, labels)
}

func (s *sink) AddSampleWithLabels(key []string, value float32, labels []metrics.Label) {
	s.keep("sample", key, value, labels)
}

func (s *sink) all(name string) []float32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.values[name])
}

// last returns the latest value, or -1.
func (s *sink) last(name string) float32 {
	all := append([]float32{-1}, s.all(name)...)
	return all[len(all)-1]
}

func (s *sink) instances() (c census) {
	for state, name := range stateNames {
		c[state] = int(s.last("gauge node.instances node_state=" + name))
	}
	return c
}

func TestRoundsAndProbesAreTimedWithoutADelegate(t *testing.T) {
	s := newSink(t)
	inWorld(t, func(t *testing.T, w *world) {
		other := w.start(0, func(m *machine) { m.conf.Ping = hook(func() error { time.Sleep(30 * time.Millisecond); return nil }) })
		w.join(w.start(1, watch, func(m *machine) { m.conf.Delegate, m.conf.DisableTcpPings = nil, true }), other)
		time.Sleep(20 * time.Second)
		rounds, probes := s.all("sample gossip"), s.all("sample probeNode")
		if len(rounds) < 98 || len(rounds) > 100 || len(probes) < 18 || len(probes) > 21 || s.last("sample probeNode") != 30 {
			t.Errorf("%d rounds, and probes of %v ms", len(rounds), probes)
		}
		other.link.silent.Store(true)
		if time.Sleep(3 * time.Second); s.last("sample probeNode") < 500 {
			t.Error("a probe that failed:", s.all("sample probeNode"))
		}
	})
}

func TestMemberThatIsCutOffReportsThatItIsDegraded(t *testing.T) {
	s := newSink(t)
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(5)
		m := w.join(w.start(5, watch, func(m *machine) { m.conf.QueueCheckInterval, m.conf.PushPullInterval = 0, 0 }), all[0])
		time.Sleep(time.Minute)
		all[1].Shutdown()
		until(time.Minute, func() bool { return m.leaves.Load() > 0 })
		if timeouts := s.all("counter degraded.timeout"); len(timeouts) > 0 {
			t.Error("with all confirmations:", timeouts)
		}
		m.link.silent.Store(true)
		until(10*time.Minute, func() bool {
			if synctest.Wait(); s.last("gauge health.score") != float32(m.GetHealthScore()) {
				t.Fatalf("health %d is reported as %v", m.GetHealthScore(), s.all("gauge health.score"))
			}
			return m.NumMembers() == 1
		})
		if probes, timeouts := s.all("counter degraded.probe"), s.all("counter degraded.timeout"); len(probes) == 0 || len(timeouts) == 0 {
			t.Errorf("alone: %v and %v", probes, timeouts)
		}
	})
}

func TestInstancesFollowEachChangeAndTheDeadStopCounting(t *testing.T) {
	s := newSink(t)
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(4)
		m := w.join(w.start(4, watch, func(m *machine) { m.conf.QueueCheckInterval, m.conf.PushPullInterval = 0, 0 }), all[0])
		expect := func(when string, want census) {
			t.Helper()
			if synctest.Wait(); s.instances() != want {
				t.Errorf("%s: %v, want %v", when, s.instances(), want)
			}
		}
		expect("after Join", census{StateAlive: 5})
		time.Sleep(time.Minute)
		all[1].Shutdown()
		until(time.Minute, func() bool { return m.stats().Suspect > 0 })
		expect("after a crash", census{StateAlive: 4, StateSuspect: 1})
		err := all[2].Leave(time.Minute)
		until(time.Minute, func() bool { return m.leaves.Load() == 2 })
		expect("after the verdict", census{StateAlive: 3, StateDead: 1, StateLeft: 1})
		time.Sleep(m.conf.GossipToTheDeadTime + time.Second)
		w.join(m, all[0])
		expect("at a later push/pull", census{StateAlive: 3})
		if err = errors.Join(err, m.Leave(time.Minute)); err != nil {
			t.Error(err)
		}
		expect("after Leave", census{StateAlive: 2, StateLeft: 1})
	})
}

func TestSizesOfPushPullsAreReported(t *testing.T) {
	for _, key := range [][]byte{nil, make([]byte, 16)} {
		s := newSink(t)
		inWorld(t, func(t *testing.T, w *world) {
			withState := func(size int) func(*machine) {
				return func(m *machine) { m.conf.SecretKey, m.state = key, func() []byte { return make([]byte, size) } }
			}
			w.join(w.start(1, watch, withState(3000)), w.start(0, withState(7000)))
			local, remote := s.last("gauge size.local"), s.last("sample size.remote")
			if local < 3000 || local > 3300 || key == nil && remote != -1 || key != nil && (remote < 7000 || remote > 7300) {
				t.Errorf("with key %v: %v local, %v remote", key, local, remote)
			}
		})
	}
}

func TestCompressionIsCountedByAlgorithm(t *testing.T) {
	s := newSink(t)
	inWorld(t, func(t *testing.T, w *world) {
		m, other := w.start(0, watch, compressWith(CompressionAlgorithmSnappy)), w.start(1, compressWith(CompressionAlgorithmLZW))
		to, text := m.LocalNode(), bytes.Repeat([]byte("seal"), 100)
		err := errors.Join(m.SendBestEffort(to, text), m.SendBestEffort(to, noise(400)), other.SendBestEffort(to, text))
		err = errors.Join(err, m.SendToAddress(Address{Addr: "127.0.0.1:9"}, make([]byte, 41<<20)))
		for _, broken := range []string{"\x01\xa3Buf\xa2\x05\x00", "\x07\xa3Buf\xa1x"} {
			_, failed := other.link.WriteTo([]byte(compressedHeader+broken), to.Address())
			err = errors.Join(err, failed)
		}
		if synctest.Wait(); err != nil {
			t.Fatal(err)
		}
	})
	for name, want := range map[string]int{
		"compress.attempts_total algo=snappy":                                3,
		"compress.errors_total algo=snappy":                                  1,
		"compress.skipped_total algo=snappy reason=size_worse_than_original": 1,
		"decompress.attempts_total algo=snappy":                              2,
		"decompress.errors_total algo=snappy":                                1,
		"decompress.attempts_total algo=lzw":                                 1,
		"decompress.errors_total algo=lzw":                                   0,
		"decompress.errors_total algo=unknown":                               1,
	} {
		if got := s.all("counter " + name); len(got) != want {
			t.Errorf("%s: %v, want %d", name, got, want)
		}
	}
}

func TestEachTimeoutOfAMemberThatIsCutOffIsDegraded(t *testing.T) {
	s := newSink(t)
	inWorld(t, func(t *testing.T, w *world) {
		m := w.join(w.start(3, watch), w.cluster(3)[0])
		time.Sleep(time.Minute)
		m.link.silent.Store(true)
		until(10*time.Minute, func() bool { return m.NumMembers() == 1 })
		if timeouts := s.all("counter degraded.timeout"); len(timeouts) != 3 {
			t.Error(timeouts)
		}
	})
}

func TestPushPullWithASilentMemberIsMeasured(t *testing.T) {
	s := newSink(t)
	inWorld(t, func(t *testing.T, w *world) {
		partner := w.start(0)
		w.join(w.start(1, watch, func(m *machine) { m.conf.ProbeInterval = 0 }), partner)
		partner.link.silent.Store(true)
		if time.Sleep(2 * time.Minute); s.last("sample pushPullNode") < 10_000 {
			t.Error(s.all("sample pushPullNode"))
		}
	})
}

func TestSinkIsFoundIfItWasSetUpBeforeThePackage(t *testing.T) {
	s := newSink(t)
	if _, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true}, s); err != nil {
		t.Fatal(err)
	}
	if !watchForSink()() {
		t.Error("a sink with as few settings as possible would get no counters")
	}
}
