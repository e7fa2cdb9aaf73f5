package lead

import (
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

var failOver = client.Grant{Token: 7, ValidFor: 4 * time.Second, GiveWay: true, Failure: "db has failed its check"}

func TestFailoverKillsACommandUnlessItIsShuttingDown(t *testing.T) {
	const killed = "2s term, 5.5s kill, 5.5s release"
	for name, c := range map[string]struct {
		before client.Grant   // This is the answer until the failover, which comes at 2 s.
		signal syscall.Signal // It comes at 1.25 s.
		events string
		code   int
		reason string
	}{
		"a hang":  {granted, 0, killed, exit.LeaseLost, failOver.Failure},
		"SIGHUP":  {granted, syscall.SIGHUP, "1.25s signal 1, " + killed, exit.LeaseLost, failOver.Failure},
		"SIGTERM": {granted, syscall.SIGTERM, "1.25s signal 15, 1m0.25s release", exit.Done, ""},
		"SIGINT":  {granted, syscall.SIGINT, "1.25s signal 2, 1m0.25s release", exit.Done, ""},
		"SIGQUIT": {granted, syscall.SIGQUIT, "1.25s signal 3, 1m0.25s release", exit.Done, ""},
		"a drain": {giveWay, 0, "500ms term, 1m0.25s release", exit.LeaseLost, errDrained.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &scene{runs: time.Minute + time.Second/4, signals: make(chan os.Signal)}
				s.agent = func(_ context.Context, at, _ time.Duration) (client.Grant, error) {
					if at < 2*time.Second {
						return c.before, nil
					}
					return failOver, nil
				}
				if c.signal != 0 {
					time.AfterFunc(1250*time.Millisecond, func() { s.signals <- c.signal })
				}
				code, err := s.play(t.Context())
				// The end of a command may cause a SIGTERM for what it has left behind.
				events := strings.Replace(strings.Join(s.events, ", "), "1m0.25s term, ", "", 1)
				assert.Equal(t, "events", events, "0s start 7, "+c.events)
				assert.Equal(t, "exit code", code, c.code)
				assert.Equal(t, "the error has the reason", strings.Contains(fmt.Sprint(err), c.reason), true)
			})
		})
	}
}
