package foca

import (
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// simple returns the settings that docs/migrate/foca.md gives for foca's Config::simple.
func simple() swim.Config {
	cfg := swim.Config{
		Period:          1500 * time.Millisecond,
		RoundTrip:       500 * time.Millisecond,
		SuspicionFactor: 2,                                // 3 s up to ten members, longer above
		LongestPause:    4 * time.Second,                  // the default would make it 6.25 s
		Transmissions:   swim.Scale{Factor: 1, Least: 10}, // each update 10 times
	}
	return cfg
}

// configuredTown returns members that know each other and have run with these settings for a
// minute.
func configuredTown(t *testing.T, size int, cfg swim.Config) *town {
	w := newTown(t, size)
	for _, p := range w.all {
		if err := p.Configure(cfg, p.out); err != nil {
			t.Fatal(err)
		}
	}
	w.run(time.Minute)
	return w
}

// until returns how long it takes until some living process holds p in a state, at most a minute.
func (w *town) until(p *process, state swim.State) time.Duration {
	holds := func(observer *process) bool {
		m, known := observer.Member(p.Self().ID.Addr())
		return !observer.dead && known && m.State == state
	}
	since := w.now
	for !slices.ContainsFunc(w.all, holds) && w.now.Sub(since) < time.Minute {
		w.run(10 * time.Millisecond)
	}
	return w.now.Sub(since)
}

func TestSettingsForConfigSimpleSuspectForThreeSeconds(t *testing.T) {
	defaultPause := simple()
	defaultPause.LongestPause = 0
	for _, test := range []struct {
		cfg   swim.Config
		sizes []int
		want  time.Duration
	}{
		{simple(), []int{2, 3, 5, 10}, 3 * time.Second},
		{defaultPause, []int{3, 5, 10}, 6250 * time.Millisecond}, // the last survivor of two would also be deaf by then
	} {
		for _, size := range test.sizes {
			w := configuredTown(t, size, test.cfg)
			victim := w.all[1]
			victim.dead = true
			w.until(victim, swim.Suspect)
			if got := w.until(victim, swim.Down); got != test.want {
				t.Errorf("among %d members the suspicion lasts %v, want %v", size, got, test.want)
			}
		}
	}
}

func TestMemberThatIsCutOffIsIdleSoonerWithoutAHealthScore(t *testing.T) {
	for _, test := range []struct {
		maxHealth   int
		least, most time.Duration
	}{
		{0, 40 * time.Second, 100 * time.Second},
		{swim.Off, 10 * time.Second, 25 * time.Second},
	} {
		for i := range 10 {
			w := configuredTown(t, 10, swim.Config{MaxHealth: test.maxHealth})
			alone, since := w.all[i], w.now
			alone.dead = true // its timers still run, but no packet gets through
			for alone.NumActive() > 0 && w.now.Sub(since) <= test.most {
				w.run(100 * time.Millisecond)
			}
			got := w.now.Sub(since)
			t.Logf("MaxHealth %d: idle after %v", test.maxHealth, got)
			if got < test.least || got > test.most {
				t.Errorf("want from %v to %v", test.least, test.most)
			}
		}
	}
}
