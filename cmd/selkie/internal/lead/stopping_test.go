package lead

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestTransitionsOfAStoppingCommand(t *testing.T) {
	errFirst := errors.New("the first loss")
	errSecond := errors.New("the second loss")
	events := map[string]func(*stopping){
		"nothing":      func(*stopping) {},
		"SIGHUP":       func(s *stopping) { s.noteSignal(syscall.SIGHUP) },
		"SIGQUIT":      func(s *stopping) { s.noteSignal(syscall.SIGQUIT) },
		"SIGINT":       func(s *stopping) { s.noteSignal(syscall.SIGINT) },
		"SIGTERM":      func(s *stopping) { s.noteSignal(syscall.SIGTERM) },
		"drain":        func(s *stopping) { s.noteDrain() },
		"ending":       func(s *stopping) { s.noteEnding(errFirst) },
		"taken":        func(s *stopping) { s.noteTaken(errFirst) },
		"later ending": func(s *stopping) { s.noteEnding(errSecond) },
		"later taken":  func(s *stopping) { s.noteTaken(errSecond) },
	}
	const first, second = 0, time.Second // These are the times of the two events.
	for _, c := range []struct {
		first, second string
		cause         stopCause
		since         time.Duration
		lost          error
	}{
		{"nothing", "SIGQUIT", signalled, second, nil},
		{"nothing", "SIGINT", signalled, second, nil},
		{"nothing", "SIGTERM", signalled, second, nil},
		{"nothing", "drain", drained, second, nil},
		{"nothing", "ending", leaseEnding, second, errFirst},
		{"nothing", "taken", leaseTaken, second, errFirst},

		{"SIGHUP", "SIGQUIT", signalled, second, nil},
		{"SIGQUIT", "SIGHUP", signalled, first, nil},
		{"SIGQUIT", "SIGQUIT", signalled, second, nil},
		{"SIGQUIT", "SIGTERM", signalled, second, nil},
		{"SIGQUIT", "drain", drained, second, nil},
		{"SIGQUIT", "ending", leaseEnding, second, errFirst},
		{"SIGQUIT", "taken", leaseTaken, second, errFirst},

		{"SIGTERM", "SIGQUIT", signalled, second, nil},
		{"SIGTERM", "SIGINT", signalled, second, nil},
		{"SIGTERM", "drain", drained, second, nil},
		{"SIGTERM", "ending", leaseEnding, second, errFirst},
		{"SIGTERM", "taken", leaseTaken, second, errFirst},

		{"drain", "SIGQUIT", drained, first, nil},
		{"drain", "SIGTERM", drained, first, nil},
		{"drain", "drain", drained, first, nil},
		{"drain", "ending", leaseEnding, second, errFirst},
		{"drain", "taken", leaseTaken, second, errFirst},

		{"ending", "SIGQUIT", leaseEnding, first, errFirst},
		{"ending", "SIGTERM", leaseEnding, first, errFirst},
		{"ending", "drain", leaseEnding, first, errFirst},
		{"ending", "later ending", leaseEnding, first, errFirst},
		{"ending", "later taken", leaseEnding, first, errFirst},

		{"taken", "SIGQUIT", leaseTaken, first, errFirst},
		{"taken", "SIGTERM", leaseTaken, first, errFirst},
		{"taken", "drain", leaseTaken, first, errFirst},
		{"taken", "later ending", leaseTaken, first, errFirst},
		{"taken", "later taken", leaseTaken, first, errFirst},
	} {
		t.Run(c.first+" then "+c.second, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				var s stopping
				events[c.first](&s)
				time.Sleep(second)
				events[c.second](&s)
				assert.Equal(t, "the cause", s.cause, c.cause)
				assert.Equal(t, "the beginning", s.since.Sub(began), c.since)
				assert.WantError(t, "the loss", s.lost, c.lost)
			})
		})
	}
}

func TestEffectsOfEachCauseOfAStop(t *testing.T) {
	type effects struct{ holdsFailoverBack, isDrainOverdue, isLost bool }
	for _, c := range []struct {
		cause stopCause
		age   time.Duration
		want  effects
	}{
		{notStopping, 0, effects{}},
		{notStopping, stopTime, effects{}},
		{signalled, stopTime - 1, effects{holdsFailoverBack: true}},
		{signalled, stopTime, effects{}},
		{drained, stopTime - 1, effects{holdsFailoverBack: true}},
		{drained, stopTime, effects{holdsFailoverBack: true, isDrainOverdue: true}},
		{leaseEnding, stopTime, effects{isLost: true}},
		{leaseTaken, stopTime, effects{isLost: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := stopping{cause: c.cause, since: time.Now().Add(-c.age)}
			got := effects{s.holdsFailoverBack(), s.isDrainOverdue(), s.isLost()}
			if got != c.want {
				t.Errorf("cause %d after %v has the effects %+v, want %+v", c.cause, c.age, got, c.want)
			}
		})
	}
}
