package diagnosis

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/problem"
	"github.com/selkie-go/selkie/swim"
)

func TestSteppedClockIsToldFromOneThatIsSlewed(t *testing.T) {
	var c clockSteps
	monotonic, wall := time.Duration(0), time.Duration(0)
	for _, c2 := range []struct{ moved, want time.Duration }{
		{0, 0}, {time.Hour, time.Hour}, {0, 0}, {100 * time.Millisecond, 0}, {-time.Hour, -time.Hour}, {-100 * time.Millisecond, 0}, {0, 0},
	} {
		monotonic += 5 * time.Second
		wall += 5*time.Second + c2.moved
		if got := c.next(wall, monotonic); got != c2.want {
			t.Errorf("after %v the clock was stepped by %v, want %v", monotonic, got, c2.want)
		}
	}
	for range 10_000 { // a tenth faster, for long
		monotonic += 5 * time.Second
		wall += 5500 * time.Millisecond
		if got := c.next(wall, monotonic); got != 0 {
			t.Fatalf("slewed, and a step of %v", got)
		}
	}
}

func TestIsolatedWhenSeveralFellSilentTogether(t *testing.T) {
	nobody := func(swim.Addr) bool { return false }
	for _, c := range []struct {
		name string
		// last is in which round each member was heard last.
		last []int
		left func(swim.Addr) bool
		want bool
	}{
		{"alone from the beginning", nil, nobody, false},
		{"the survivor of two", []int{20}, nobody, false},
		{"the survivor of three", []int{20, 20}, nobody, false},
		{"one of four", []int{20, 18, 16}, nobody, true},
		{"one of many", []int{20, 20, 20, 20, 19, 19, 15, 12, 3}, nobody, true},
		{"one after another died", []int{20, 14, 3}, nobody, false},
		{"one said goodbye", []int{20, 20, 20}, func(at swim.Addr) bool { return at == parttest.ScatteredID(1).Addr() }, false},
	} {
		var i isolation
		isolated := false
		for round := range 100 {
			for n, last := range c.last {
				if round <= last {
					i.received(parttest.ScatteredID(n).Addr())
				}
			}
			found := i.next(c.left)
			if found && round < 20+silentRounds-1 {
				t.Errorf("%s: isolated in round %d", c.name, round)
			}
			if isolated && !found {
				t.Errorf("%s: no longer isolated in round %d, though nobody was heard", c.name, round)
			}
			isolated = found
		}
		if isolated != c.want {
			t.Errorf("%s: isolated %v, want %v", c.name, isolated, c.want)
		}
		i.received(parttest.ScatteredID(9).Addr())
		if i.next(c.left) {
			t.Errorf("%s: isolated though somebody was heard", c.name)
		}
	}
}

func TestIsolationBeginsAfterSilentRoundsAndLastsUntilAPacket(t *testing.T) {
	var i isolation
	left := false
	rounds := func(count int) (isolated bool) {
		for range count {
			isolated = i.next(func(swim.Addr) bool { return left })
		}
		return isolated
	}
	i.received(parttest.Ann.Addr())
	i.received(parttest.Ben.Addr())
	rounds(silentRounds)
	i.received(parttest.Eve.Addr())
	assert.Equal(t, "a round too early", rounds(silentRounds), false)
	assert.Equal(t, "in time", rounds(1), true)
	left = true
	assert.Equal(t, "without a packet", rounds(1), true)
}

func TestDiagnosisRunsOnceInAPeriodWithoutWakingTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := Monitor{cfg: Config{Env: parttest.IdleLoop(t).Env, Period: time.Second, Problems: problem.NewList(nil), Losses: func() []Loss { return nil }}}
		const turn = 450 * time.Millisecond
		for range 100 {
			d.Run(false)
			if d.due <= d.cfg.Env.Clock().Add(turn) {
				t.Fatalf("at %v it is due at %v, before the next turn", d.cfg.Env.Clock(), d.due)
			}
			time.Sleep(turn)
		}
		assert.Equal(t, "rounds in 45 s", d.isolation.round, 46)
	})
}

func TestDiagnosisReportsAndEndsProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logger := assert.NewLogger()
		d := Monitor{cfg: Config{Env: parttest.IdleLoop(t).Env, Period: time.Second, HasLeft: func(swim.Addr) bool { return false }, Problems: problem.NewList(logger), Losses: func() []Loss { return nil }}}
		log := assert.BookOf(logger, slog.LevelInfo)
		run := func(left bool) {
			time.Sleep(d.cfg.Period)
			d.Run(left)
		}
		d.isolation.isolated = true
		run(false)
		log.Want(t, "cut off")
		run(true)
		log.Want(t, "problem solved")
		d.steps.ahead = smallStep
		run(true)
		d.steps.ahead = -smallStep
		run(true)
		log.Want(t, "stepped back by 1s")
		time.Sleep(time.Minute)
		run(true)
		log.Want(t, "stepped forward by 1s")
	})
}

func TestShorterPauseDoesNotHideTheLongestRecentOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		problems := problem.NewList(slog.New(slog.NewTextHandler(&log, nil)))
		d := NewMonitor(Config{Problems: problems, Period: time.Second})
		pause := func(length time.Duration) string {
			time.Sleep(length)
			d.NotePause(loop.Pause{AtLeast: length, AtMost: length})
			return problems.Current(time.Now())[0].Text
		}
		pause(4 * time.Second)
		pause(15 * time.Second)
		text := pause(4 * time.Second)
		assert.Equal(t, "the problem has the longest", strings.Contains(text, "between 15s"), true)
		time.Sleep(problem.IncidentDuration / 2)
		problems.LogDelayed(time.Now())
		assert.Equal(t, "the log has the longest", strings.Contains(log.String(), "between 15s"), true)

		pause(9 * time.Second)
		time.Sleep(problem.IncidentDuration / 2)
		text = pause(4 * time.Second)
		assert.Equal(t, "the next longest follows", strings.Contains(text, "between 9s"), true)
	})
}
