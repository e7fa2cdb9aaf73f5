package mixed

import (
	"fmt"
	"io"
	"slices"
	"syscall"
	"testing"
	"time"

	theirs "github.com/hashicorp/memberlist"
	ours "github.com/selkie-go/selkie/memberlist"
)

// BenchmarkCrowd measures the processor time of 200 members on loopback, in real time: of 15 s in which all
// join at once, and at rest after they joined one by one.
func BenchmarkCrowd(b *testing.B) {
	b.Run(string(selkie), func(b *testing.B) {
		crowd(b, func(name string) (api, *int, error) {
			cfg := ours.DefaultLANConfig()
			cfg.Name, cfg.BindAddr, cfg.BindPort, cfg.LogOutput = name, "127.0.0.1", 0, io.Discard
			m, err := ours.Create(cfg)
			return m, &cfg.BindPort, err
		})
	})
	b.Run(string(original), func(b *testing.B) {
		crowd(b, func(name string) (api, *int, error) {
			cfg := theirs.DefaultLANConfig()
			cfg.Name, cfg.BindAddr, cfg.BindPort, cfg.LogOutput = name, "127.0.0.1", 0, io.Discard
			m, err := theirs.Create(cfg)
			return m, &cfg.BindPort, err
		})
	})
}

type creator func(name string) (m api, port *int, err error)

func crowd(b *testing.B, create creator) {
	b.Run("join", func(b *testing.B) {
		all, seed := create.many(b)
		for _, m := range all {
			go func() {
				for tries, n := 0, 0; n == 0 && tries < 10; tries++ {
					n, _ = m.Join(seed)
				}
			}()
		}
		report(b, all)
	})
	b.Run("idle", func(b *testing.B) {
		all, seed := create.many(b)
		for _, m := range all {
			m.Join(seed)
			<-time.After(100 * time.Millisecond)
		}
		<-time.After(15 * time.Second)
		report(b, all)
	})
}

func (create creator) many(b *testing.B) (all []api, seed []string) {
	for i := range 200 {
		m, port, err := create(fmt.Sprint("member-", i))
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { m.Shutdown() })
		all, seed = append(all, m), []string{fmt.Sprint("127.0.0.1:", *port)}
	}
	return all, seed
}

func report(b *testing.B, all []api) {
	began := processorTime()
	<-time.After(15 * time.Second)
	b.ReportMetric((processorTime() - began).Seconds(), "cpu-s")
	b.ReportMetric(float64(len(slices.DeleteFunc(slices.Clone(all), func(m api) bool { return m.NumMembers() == len(all) }))), "incomplete")
}

func processorTime() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
