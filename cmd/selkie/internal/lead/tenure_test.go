package lead

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

var (
	granted     = client.Grant{Token: 7, ValidFor: 4 * time.Second}
	giveWay     = client.Grant{Token: 7, ValidFor: 4 * time.Second, GiveWay: true}
	errHeld     = &Refusal{Held: true, Reason: "b holds it"}
	errMajority = &Refusal{Reason: "no majority"}
)

// A scene connects a tenure and a supervisor to a scripted agent and command, in virtual time. It
// is their Lease, watcher and family.
type scene struct {
	// agent answers a request that was sent at a time. If it is nil, all requests are granted.
	agent func(ctx context.Context, at, wait time.Duration) (client.Grant, error)
	// runs is how long the command runs by itself, and status its exit status then.
	runs   time.Duration
	status int
	// leftover makes the command leave a process behind, and immortal makes that survive SIGKILL.
	leftover, immortal bool
	signals            chan os.Signal
	options            Options
	// outputTime is how long it takes to print a message.
	outputTime time.Duration

	began          time.Time
	orders         chan order
	end, exit      chan outcome
	empty, watched chan struct{}
	exitOnce       sync.Once
	emptyOnce      sync.Once

	mu       sync.Mutex
	events   []string
	requests []time.Duration
	said     []string
}

// play runs a tenure, and returns its exit code and error.
func (s *scene) play(ctx context.Context) (int, error) {
	s.began, s.orders, s.end, s.exit = time.Now(), make(chan order), make(chan outcome, 1), make(chan outcome, 1)
	s.empty, s.watched = make(chan struct{}), make(chan struct{})
	go func() {
		defer close(s.watched)
		s.end <- supervise("job", s.start, s.orders)
	}()
	defer close(s.orders)
	t := &tenure{lease: s, options: s.options, say: s.say}
	err := t.acquire(ctx)
	if err == nil {
		_, err = t.hold(s, s.signals)
	}
	if coded, ok := errors.AsType[*exit.Error](err); ok {
		return coded.Code, err
	}
	return exit.Done, err
}

func (s *scene) say(format string, args ...any) {
	time.Sleep(s.outputTime)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.said = append(s.said, fmt.Sprintf(format, args...))
}

// note records the first event of each kind.
func (s *scene) note(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.ContainsFunc(s.events, func(e string) bool { return strings.HasSuffix(e, " "+what) }) {
		s.events = append(s.events, fmt.Sprint(time.Since(s.began), " ", what))
	}
}

func (s *scene) Name() string { return "job" }

func (s *scene) Acquire(ctx context.Context, wait time.Duration) (client.Grant, error) {
	at := time.Since(s.began)
	s.requests = append(s.requests, at) // the race detector finds concurrent requests
	if s.agent == nil {
		return granted, nil
	}
	return s.agent(ctx, at, wait)
}

func (s *scene) Release(context.Context) error {
	s.note("release")
	return nil
}

func (s *scene) send(o order) {
	select {
	case s.orders <- o:
	case <-s.watched:
	}
}

func (s *scene) ended() <-chan outcome { return s.end }

func (s *scene) start(env []string) (family, error) {
	s.note("start " + strings.TrimPrefix(env[len(env)-1], TokenVariable+"="))
	if s.runs != 0 {
		time.AfterFunc(s.runs, func() { s.die(s.status, !s.leftover) })
	}
	return s, nil
}

func (s *scene) die(status int, all bool) {
	s.exitOnce.Do(func() { s.exit <- outcome{Status: status} })
	if all {
		s.emptyOnce.Do(func() { close(s.empty) })
	}
}

func (s *scene) signal(sig syscall.Signal) { s.note(fmt.Sprint("signal ", int(sig))) }
func (s *scene) exited() <-chan outcome    { return s.exit }
func (s *scene) gone() <-chan struct{}     { return s.empty }

func (s *scene) terminate() {
	select {
	case <-s.empty:
	default:
		s.note("term")
	}
}

func (s *scene) kill() {
	s.note("kill")
	s.die(137, !s.immortal)
}

// between returns an agent that gives another answer for a while.
func between(from, to time.Duration, g client.Grant, err error) func(context.Context, time.Duration, time.Duration) (client.Grant, error) {
	return func(_ context.Context, at, _ time.Duration) (client.Grant, error) {
		if at >= from && at < to {
			return g, err
		}
		return granted, nil
	}
}

// slow returns an agent that takes a time to grant the requests from the second one on, and freezes
// at a time.
func slow(delay, freeze time.Duration) func(context.Context, time.Duration, time.Duration) (client.Grant, error) {
	return func(ctx context.Context, at, _ time.Duration) (client.Grant, error) {
		switch {
		case at >= freeze:
			<-ctx.Done()
			return client.Grant{}, ctx.Err()
		case at > 0:
			time.Sleep(delay)
		}
		return granted, nil
	}
}

func TestCommandRunsExactlyAsLongAsItsLeaseAllows(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		scene    *scene
		events   string
		code     int
		err      string
		requests int
	}{
		"it ends by itself": {
			scene:  &scene{runs: 10250 * ms, status: 3},
			events: "0s start 7, 10.25s release", code: 3, requests: 21,
		},
		"the agent restarts in time": {
			scene:  &scene{runs: 10250 * ms, agent: between(1100*ms, 4000*ms, client.Grant{}, errMajority)},
			events: "0s start 7, 10.25s release", requests: 21,
		},
		"the agent returns too late": {
			scene:  &scene{agent: between(1100*ms, 4400*ms, client.Grant{}, errMajority)},
			events: "0s start 7, 4.5s term, 5s kill, 5s release", code: exit.LeaseLost, err: "no majority", requests: 9,
		},
		"the command obeys SIGTERM": {
			scene:  &scene{runs: 4700 * ms, agent: between(1100*ms, time.Hour, client.Grant{}, errMajority)},
			events: "0s start 7, 4.5s term, 4.7s release", code: exit.LeaseLost, err: "no majority", requests: 9,
		},
		"a slow agent gets fewer requests, whose time counts from the sending": {
			scene:  &scene{agent: slow(1500*ms, 3000*ms)},
			events: "0s start 7, 5.5s term, 6s kill, 6.5s release", code: exit.LeaseLost, err: "no answer in time", requests: 4,
		},
		"a renewal after SIGTERM revives nothing": {
			scene:  &scene{agent: slow(3200*ms, time.Hour)},
			events: "0s start 7, 3.5s term, 4s kill, 4s release", code: exit.LeaseLost, err: "no answer in time", requests: 2,
		},
		"the release does not overtake a renewal": {
			scene:  &scene{runs: 600 * ms, agent: slow(300*ms, time.Hour)},
			events: "0s start 7, 800ms release", requests: 2,
		},
		"the token changes": {
			scene:  &scene{agent: between(time.Second, time.Hour, client.Grant{Token: 9, ValidFor: granted.ValidFor}, nil)},
			events: "0s start 7, 1s kill, 1s release", code: exit.LeaseLost, err: "from 7 to 9", requests: 3,
		},
		"another holder has it": {
			scene:  &scene{agent: between(time.Second, time.Hour, client.Grant{}, errHeld)},
			events: "0s start 7, 1s kill, 1s release", code: exit.LeaseLost, err: "b holds it", requests: 3,
		},
		"an evicted command has until its deadline": {
			scene:  &scene{agent: between(time.Second, time.Hour, client.Grant{}, &Refusal{Evicted: true, Reason: "evicted"})},
			events: "0s start 7, 1s term, 4.5s kill, 4.5s release", code: exit.LeaseLost, err: "evicted", requests: 3,
		},
		"a drained command keeps its lease while it shuts down": {
			scene:  &scene{runs: 30250 * ms, agent: between(time.Second, time.Hour, giveWay, nil)},
			events: "0s start 7, 1s term, 30.25s release", code: exit.LeaseLost, err: "is drained", requests: 61,
		},
		"a drained command is killed in the end, even if the drain is over": {
			scene:  &scene{agent: between(time.Second, 2*time.Second, giveWay, nil)},
			events: "0s start 7, 1s term, 1m34.5s kill, 1m34.5s release", code: exit.LeaseLost, err: "within 90 seconds", requests: 183,
		},
		"the program of a drained wrapper has as long as the command": {
			scene:  &scene{runs: 1200 * ms, leftover: true, agent: between(time.Second, time.Hour, giveWay, nil)},
			events: "0s start 7, 1s term, 1m34.5s kill, 1m34.5s release", code: exit.LeaseLost, err: "within 90 seconds", requests: 183,
		},
		"a drain after the end of the command keeps its exit code": {
			scene:  &scene{runs: 200 * ms, leftover: true, agent: between(time.Second, time.Hour, giveWay, nil)},
			events: "0s start 7, 5.2s term, 10.2s kill, 10.2s release", requests: 21,
		},
		"the lease is held for the minimum time": {
			scene:  &scene{runs: 200 * ms, status: 3, options: Options{Hold: 10250 * ms}},
			events: "0s start 7, 10.25s release", code: 3, requests: 21,
		},
		"a longer command is not held up": {
			scene:  &scene{runs: 2250 * ms, options: Options{Hold: time.Second}},
			events: "0s start 7, 2.25s release", requests: 5,
		},
		"a loss after the command has ended keeps its exit code": {
			scene:  &scene{runs: 200 * ms, options: Options{Hold: time.Hour}, agent: between(1100*ms, time.Hour, client.Grant{}, errMajority)},
			events: "0s start 7, 4.5s release", requests: 9,
		},
		"a try finds another holder": {
			scene: &scene{options: Options{Try: true}, agent: between(0, time.Hour, client.Grant{}, errHeld)},
			code:  exit.LeaseHeld, err: "b holds it", requests: 1,
		},
		"a try renews a grant that is late": {
			scene: &scene{runs: 200 * ms, options: Options{Try: true}, agent: func(_ context.Context, at, _ time.Duration) (client.Grant, error) {
				time.Sleep(2*time.Second - at)
				return granted, nil
			}},
			events: "2s start 7, 2.2s release", requests: 2,
		},
		"a try finds no majority": {
			scene:  &scene{options: Options{Try: true}, agent: between(0, time.Hour, client.Grant{}, errMajority)},
			events: "0s release", code: exit.LeaseUnknown, err: "no majority", requests: 1,
		},
		"the lease covers what the command leaves behind": {
			scene:  &scene{runs: 200 * ms, leftover: true},
			events: "0s start 7, 5.2s term, 10.2s kill, 10.2s release", requests: 21,
		},
		"a process that survives prevents the release": {
			scene:  &scene{runs: 200 * ms, leftover: true, immortal: true},
			events: "0s start 7, 5.2s term, 10.2s kill", requests: 31,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				code, err := c.scene.play(t.Context())
				if code != c.code || !strings.Contains(fmt.Sprint(err), c.err) {
					t.Errorf("exit code %d and %v, want %d and %q", code, err, c.code, c.err)
				}
				assert.Equal(t, "events", strings.Join(c.scene.events, ", "), c.events)
				assert.Equal(t, "requests", len(c.scene.requests), c.requests)
			})
		})
	}
}

func TestLeaseIsKeptAfterASignalUntilTheCommandHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scene{runs: time.Minute + time.Millisecond, signals: make(chan os.Signal)}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, func() {
			cancel()
			s.signals <- syscall.SIGTERM
		})
		_, err := s.play(ctx)
		assert.Must(t, err)
		assert.Equal(t, "events", s.events, []string{"0s start 7", "1s signal 15", "1m0.001s release"})
	})
}

func TestWaitingSaysEachReasonOnceAndDoesNotPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scene{runs: time.Millisecond, agent: func(_ context.Context, at, wait time.Duration) (client.Grant, error) {
			switch {
			case at < time.Second:
				return client.Grant{}, errMajority
			case at < 2*time.Minute:
				time.Sleep(wait)
				return client.Grant{}, errHeld
			}
			time.Sleep(wait / 2)
			return granted, nil
		}}
		_, err := s.play(t.Context())
		assert.Must(t, err)
		assert.Equal(t, "requests", fmt.Sprint(s.requests), "[0s 0s 500ms 1s 1m1s 2m1s 2m31s]")
		assert.Equal(t, "events", s.events, []string{"2m31s start 7", "2m31.001s release"})
		assert.Equal(t, "messages", s.said, []string{
			"selkie: waiting for the lease job: no majority", "selkie: waiting for the lease job: b holds it", "selkie: got the lease job with token 7",
		})
	})
}

func TestWaitEndsAtItsTimeLimitWithTheLatestReason(t *testing.T) {
	for _, limit := range []time.Duration{100 * time.Millisecond, 10 * time.Second, 61 * time.Second} {
		for code, last := range map[int]*Refusal{exit.LeaseHeld: errHeld, exit.LeaseUnknown: errMajority} {
			synctest.Test(t, func(t *testing.T) {
				s := &scene{options: Options{Timeout: limit}, agent: func(_ context.Context, _, wait time.Duration) (client.Grant, error) {
					time.Sleep(wait)
					if wait == 0 {
						return client.Grant{}, errHeld
					}
					return client.Grant{}, last
				}}
				got, _ := s.play(t.Context())
				assert.Equal(t, "the exit code", got, code)
				assert.Equal(t, "the events", s.events, []string{fmt.Sprint(limit, " release")})
			})
		}
	}
}

// An agent lets only a limited number of requests wait.
func TestContenderThatMayNotWaitStillGetsAFreeLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scene{runs: time.Millisecond, agent: func(_ context.Context, at, wait time.Duration) (client.Grant, error) {
			switch {
			case wait > 0:
				return client.Grant{}, &Refusal{Busy: true, Reason: "busy"}
			case at < 2*time.Second:
				return client.Grant{}, errHeld
			}
			return granted, nil
		}}
		_, err := s.play(t.Context())
		assert.Must(t, err)
		assert.Equal(t, "events", s.events, []string{"2s start 7", "2.001s release"})
	})
}

func TestSignalEndsTheMinimumTime(t *testing.T) {
	for _, runs := range []time.Duration{200 * time.Millisecond, 1200 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			s := &scene{runs: runs, options: Options{Hold: time.Hour}, signals: make(chan os.Signal)}
			time.AfterFunc(1100*time.Millisecond, func() { s.signals <- syscall.SIGTERM })
			_, err := s.play(t.Context())
			assert.Must(t, err)
			assert.Equal(t, "the time", time.Since(s.began), max(runs, 1100*time.Millisecond))
		})
	}
}

func TestGrantThatArrivesLateStartsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scene{runs: time.Millisecond, agent: func(_ context.Context, at, _ time.Duration) (client.Grant, error) {
			if at == 0 {
				time.Sleep(3 * time.Second)
			}
			return granted, nil
		}}
		_, err := s.play(t.Context())
		assert.Must(t, err)
		assert.Equal(t, "requests", fmt.Sprint(s.requests), "[0s 3s]")
	})
}

func TestInterruptedWaitReleasesWhatItMayHaveGot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scene{agent: slow(0, 0)}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := s.play(ctx)
		assert.WantError(t, "the wait", err, context.DeadlineExceeded)
		assert.Equal(t, "events", s.events, []string{"1s release"})
	})
}

func TestWatchdogNeedsNoClientToStopTheCommand(t *testing.T) {
	for name, c := range map[string]struct {
		delay  time.Duration // of the first order
		dies   bool
		events []string
	}{
		"frozen":                  {events: []string{"0s start 7", "3.5s term", "4s kill"}},
		"frozen during the order": {delay: time.Second, events: []string{"1s start 7", "3.5s term", "4s kill"}},
		"frozen for too long":     {delay: 3500 * time.Millisecond},
		"killed":                  {dies: true, events: []string{"0s start 7", "0s kill"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &scene{began: time.Now(), exit: make(chan outcome, 1), empty: make(chan struct{})}
				text, err := json.Marshal(order{Grant: &grant{Token: 7, Deadline: deadlineAt(time.Now().Add(granted.ValidFor)), Step: granted.ValidFor / 8}})
				assert.Must(t, err)
				time.Sleep(c.delay)
				var first order
				assert.Must(t, json.Unmarshal(text, &first))
				orders := make(chan order, 1)
				if orders <- first; c.dies {
					close(orders)
				}
				assert.Equal(t, "outcome", supervise("job", s.start, orders), outcome{Stopped: true})
				assert.Equal(t, "events", s.events, c.events)
			})
		})
	}
}

func TestDeadlinePassesByEitherClock(t *testing.T) {
	past, future := time.Now().Add(-time.Second), time.Now().Add(time.Hour)
	for name, d := range map[string]deadline{"after a suspend": {future, past.Round(0)}, "with a clock set back": {past, future.Round(0)}} {
		if d.left() > 0 {
			t.Errorf("%s, %v are left", name, d.left())
		}
	}
}

func TestProcessesThatAreLeftBehindMayFinishOrAreReported(t *testing.T) {
	for name, c := range map[string]struct {
		finish   time.Duration
		signal   os.Signal
		events   string
		warnings int
	}{
		"they finish":                  {4 * time.Second, nil, "0s start 7, 4s release", 0},
		"they are ended":               {6 * time.Second, nil, "0s start 7, 5.2s term, 6s release", 1},
		"they outlast a stop":          {6 * time.Second, syscall.SIGTERM, "0s start 7, 0s signal 15, 200ms term, 5.2s kill, 5.2s release", 1},
		"the command was told to stop": {time.Second, syscall.SIGTERM, "0s start 7, 0s signal 15, 200ms term, 1s release", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &scene{runs: 200 * time.Millisecond, leftover: true, signals: make(chan os.Signal, 1)}
				if c.signal != nil {
					s.signals <- c.signal
				}
				time.AfterFunc(c.finish, func() { s.die(0, true) })
				_, err := s.play(t.Context())
				assert.Must(t, err)
				assert.Equal(t, "events", strings.Join(s.events, ", "), c.events)
				assert.Equal(t, "warnings", len(s.said), c.warnings)
			})
		})
	}
}

func TestADrainStandsForTheFirstSIGTERM(t *testing.T) {
	for name, c := range map[string]struct {
		signals []syscall.Signal // They come after the drain, at 2 s and 3 s.
		passed  string
	}{
		"a stop":         {[]syscall.Signal{syscall.SIGTERM}, ""},
		"two stops":      {[]syscall.Signal{syscall.SIGTERM, syscall.SIGTERM}, "3s signal 15, "},
		"another signal": {[]syscall.Signal{syscall.SIGINT, syscall.SIGTERM}, "2s signal 2, "},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &scene{
					runs: 12250 * time.Millisecond, agent: between(time.Second, time.Hour, giveWay, nil),
					signals: make(chan os.Signal), outputTime: time.Minute,
				}
				for i, signal := range c.signals {
					time.AfterFunc(time.Duration(2+i)*time.Second, func() { s.signals <- signal })
				}
				code, _ := s.play(t.Context())
				assert.Equal(t, "events", strings.Join(s.events, ", "), "0s start 7, 1s term, "+c.passed+"12.25s release")
				assert.Equal(t, "exit code", code, exit.LeaseLost)
				assert.Equal(t, "messages", s.said, []string{
					"selkie: the command is shutting down, and keeps the lease job for up to 90 seconds: " + errDrained.Error(),
				})
			})
		})
	}
}
