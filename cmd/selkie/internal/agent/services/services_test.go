package services

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/healthcheck"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

// A checkBench is a serviceSet whose checks fail with a reason that the test sets, or hang if that
// is "timeout".
type checkBench struct {
	*serviceSet
	t    *testing.T
	node *selkie.Node

	mu      sync.Mutex
	failure string
	runs    int
	running map[healthcheck.Check]bool
}

func newCheckBench(t *testing.T) *checkBench {
	b := &checkBench{t: t, node: nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1"), running: make(map[healthcheck.Check]bool)}
	b.serviceSet = newServiceSet(newAnnouncer(nil, assert.NewLogger()), b.check, slog.New(slog.DiscardHandler))
	b.announcer.attach(b.node)
	t.Cleanup(b.close)
	return b
}

func (b *checkBench) check(c healthcheck.Check, ctx context.Context) healthcheck.Result {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.running[c] {
		b.t.Errorf("%v runs twice", c)
	}
	b.runs++
	if b.running[c] = true; b.failure == "timeout" {
		b.mu.Unlock()
		<-ctx.Done()
		time.Sleep(time.Millisecond) // as a command that is killed
		b.mu.Lock()
	}
	delete(b.running, c)
	return healthcheck.Result{Failure: b.failure}
}

func (b *checkBench) failWith(failure string) (runs int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failure = failure
	return b.runs
}

func (b *checkBench) set(interval time.Duration, services, checks string) error {
	offers, err := ParseOffers(strings.Fields(services))
	if err == nil {
		err = AddChecks(offers, strings.Fields(checks))
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return b.configure(offers, interval)
}

// after waits, and compares the services of the node.
func (b *checkBench) after(wait time.Duration, want string) {
	b.t.Helper()
	synctest.Sleep(wait)
	var got []string
	for s := range b.node.Self().Services() {
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s:%d %s", s.Name, s.Addr.Port(), s.Failure)))
	}
	if strings.Join(got, ", ") != want {
		b.t.Errorf("got %q, want %q", got, want)
	}
}

func TestCheckThatHangsFailsAndRunsOnceAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		b.failWith("timeout")
		clitest.WantError(t, "start", b.set(2*time.Second, "db=2 web=1", "web=exec=a"), "")
		b.after(time.Second, "db:2, web:1 not checked yet")
		clitest.WantError(t, "reload", b.set(time.Second, "db=2 web=1", "web=exec=a"), "")
		b.after(time.Second/2, "db:2, web:1 not checked yet") // the run that was stopped does not count
		b.after(10*time.Second, "db:2, web:1 timeout")
		if runs := b.failWith("timeout"); runs != 12 {
			t.Errorf("%d runs", runs)
		}
		if b.close(); len(b.running) > 0 {
			t.Error("a check outlives the set")
		}
	})
}

func TestReloadKeepsTheStateOfACheckThatIsTheSame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		clitest.WantError(t, "start", b.set(time.Second, "db=2 old=3 web=1", "db=exec=db old=exec=old web=exec=web"), "")
		b.after(time.Second/2, "db:2, old:3, web:1")
		b.failWith("timeout")
		clitest.WantError(t, "reload", b.set(time.Second, "db=2 web=4", "db=exec=other web=exec=web"), "")
		b.after(0, "db:2, web:4")
		b.after(2*time.Second, "db:2 timeout, web:4")
		b.after(time.Second, "db:2 timeout, web:4 timeout")
		clitest.WantError(t, "reload", b.set(time.Second, "web=4", ""), "")
		runs := b.failWith("timeout")
		if b.after(time.Minute, "web:4"); b.failWith("") != runs {
			t.Error("a check that was removed still runs")
		}
	})
}

func TestAServiceKeepsItsStateAndAddressUntilANewCheckHasAResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		clitest.WantError(t, "start", b.set(time.Second, "db=2 web=1", "web=exec=old"), "")
		b.after(time.Second/2, "db:2, web:1")
		b.failWith("timeout")
		clitest.WantError(t, "reload", b.set(time.Second, "db=2 new=3 web=4", "db=exec=db new=exec=new web=exec=web"), "")
		b.after(time.Second/2, "db:2, new:3 not checked yet, web:1")
		b.after(time.Second, "db:2 timeout, new:3 timeout, web:4 timeout")
		clitest.WantError(t, "reload", b.set(time.Second, "web=5", "web=exec=other"), "")
		b.after(time.Second/2, "web:4 timeout")
		b.failWith("")
		b.after(time.Second, "web:5")
	})
}

func TestACheckIsRetriedSoonUntilItsFirstSuccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		b.failWith("refused")
		clitest.WantError(t, "start", b.set(time.Hour, "web=1", "web=exec=a"), "")
		b.after(20*time.Second+retryPause/2, "web:1 refused")
		b.failWith("")
		b.after(retryPause, "web:1")
		runs := b.failWith("refused")
		b.after(30*time.Minute, "web:1")
		assert.Equal(t, "runs after the success", b.failWith("refused"), runs)

		b.recheck()
		b.after(retryTime+time.Minute, "web:1 refused")
		runs = b.failWith("refused")
		b.after(30*time.Minute, "web:1 refused")
		assert.Equal(t, "runs after the time for retries", b.failWith("refused"), runs)
	})
}

func TestCheckThatFlapsChangesNoTag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		log := assert.LogOf(&b.log, slog.LevelWarn)
		clitest.WantError(t, "start", b.set(time.Second, "web=1", "web=exec=a"), "")
		b.after(time.Second/2, "web:1")
		for i := range 20 {
			b.failWith([]string{"status 503", ""}[i%2])
			b.after(time.Second, "web:1")
		}
		assert.Equal(t, "failures", b.failures(), map[string]uint64{"web": 10})
		log.Want(t, "failed once")
	})
}

func TestServicesThatDoNotFitIntoTheTags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		clitest.WantError(t, "start", b.set(time.Second, "a=2 web=1", "web=exec=a"), "")
		b.after(time.Second/2, "a:2, web:1")
		for size := selkie.MaxMetadata; b.node.SetTag("large", strings.Repeat("x", size)) != nil; {
			size--
		}
		clitest.WantError(t, "reload", b.set(time.Second, "b=2 c=3 web=1", "web=exec=a"), "name and tags take")
		b.after(0, "a:2, web:1")
		b.failWith("status 503")
		b.after(2*time.Second, "a:2") // it must not stay usable
		clitest.WantError(t, "tags", b.node.SetTags(nil), "")
		b.after(time.Second, "a:2, web:1 status 503")
	})
}

func TestRecheckForgetsEarlierSuccesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		clitest.WantError(t, "start", b.set(time.Second, "db=2 web=1", "web=exec=a"), "")
		b.after(time.Second/2, "db:2, web:1")
		b.failWith("timeout")
		b.recheck()
		b.after(0, "db:2, web:1 not checked yet")
		b.after(2*time.Second, "db:2, web:1 timeout")
		b.failWith("")
		b.recheck()
		b.after(10*time.Millisecond, "db:2, web:1")
	})
}

func TestCheckThatCannotRunChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		isFirst := true
		b.run = func(healthcheck.Check, context.Context) (r healthcheck.Result) {
			r.IsVoid, isFirst = !isFirst, false
			return r
		}
		assert.Must(t, b.set(time.Second, "web=1", "web=exec=a"))
		b.after(time.Minute, "web:1")
		assert.Equal(t, "failures", b.failures()["web"], 0)
	})
}
