//go:build unix

package agenttest

import (
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// A failureRecorder records a fatal failure instead of failing the test.
type failureRecorder struct {
	testing.TB
	failure string
}

func (r *failureRecorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// Passing tests never reach these failures, so they would not notice if one were lost.
func TestUnmetExpectationsFailTheTest(t *testing.T) {
	shell := func(tb testing.TB, script string) *Process { return Start(tb, "sh", exec.Command("sh", "-c", script)) }
	for want, test := range map[string]func(testing.TB){
		"after 0s: not yet": func(tb testing.TB) {
			Eventually(tb, 0, func() error { return errors.New("not yet") })
		},
		"has exited: exit status 3": func(tb testing.TB) {
			shell(tb, "echo not an address >&2; exit 3").AwaitAddr()
		},
		"stopped with signal": func(tb testing.TB) { shell(tb, "exec sleep 60").Stop() },
	} {
		recorder := &failureRecorder{TB: t}
		var running sync.WaitGroup
		running.Go(func() { test(recorder) })
		running.Wait()
		if !strings.Contains(recorder.failure, want) {
			t.Errorf("the failure is %q, want %q", recorder.failure, want)
		}
	}
}

func TestProcessesDoNotGetTheUsersStateDirectory(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", "users")
	for given, want := range map[string]string{"": "own", "XDG_STATE_HOME=users": "own", "XDG_STATE_HOME=chosen": "chosen"} {
		cmd := exec.Cmd{Env: withStateHome([]string{given}, "own")}
		if env := cmd.Environ(); !slices.Contains(env, "XDG_STATE_HOME="+want) {
			t.Errorf("%q becomes %q", given, env)
		}
	}
}
