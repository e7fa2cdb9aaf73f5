package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/lead"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/spf13/cobra"
)

func (a *app) leadCommand() *cobra.Command {
	c := &cobra.Command{
		Use:        "lead NAME -- COMMAND [ARG...]",
		SuggestFor: []string{"lock", "flock", "lease"},
		Short:      "Run a command on one member at a time",
		Long: `Wait for the lease NAME, run a command once, and release the lease when the command has
ended. The cluster needs voters: see --voters of 'selkie agent'. The command finds its
fencing token in SELKIE_LEASE_TOKEN. It inherits the standard streams, and signals are
forwarded to it. Processes that it leaves behind get SIGTERM, and SIGKILL after 5 seconds.

If the lease cannot be renewed, the command's process group gets SIGTERM, and SIGKILL half
a second later, before anybody else can get the lease. The command is also killed if this
process is killed or stays suspended.

The exit code is that of the command, or 128 plus the number of the signal that killed it.
It is 75 if the lease was lost, and 126 or 127 if the command cannot be run or found.`,
		Example: "  selkie lead scheduler -- ./scheduler --verbose\n  selkie lead db/migrate -- sh -c './migrate --token $SELKIE_LEASE_TOKEN'",
		RunE: func(c *cobra.Command, args []string) error {
			if c.ArgsLenAtDash() != 1 || len(args) < 2 {
				return exit.Errorf(exit.Usage, "lead takes the name of a lease, then --, and then a command")
			}
			if args[0] == "" {
				return exit.Errorf(exit.Usage, "the name of the lease is empty")
			}
			return lead.Run(c.Context(), &agentLease{app: a, name: args[0], holder: newHolder()}, args[1:], a.say)
		},
	}
	return a.talks(c)
}

// leadWatchdogCommand returns the command with which 'selkie lead' starts its second process.
func leadWatchdogCommand() *cobra.Command {
	return &cobra.Command{
		Use:                lead.WatchdogCommand,
		Hidden:             true,
		DisableFlagParsing: true,
		RunE:               func(_ *cobra.Command, args []string) error { return lead.Watchdog(args) },
	}
}

// newHolder returns a unique name that tells people where the holder runs. Containers may share both the host name
// and the process ID.
func newHolder() string {
	host, err := os.Hostname()
	if err != nil || len(host) > 64 || !escape.IsWord(host) {
		host = "unknown"
	}
	return fmt.Sprintf("%s:%d:%s", host, os.Getpid(), strings.ToLower(rand.Text()[:10]))
}

// An agentLease makes the requests of 'selkie lead'.
type agentLease struct {
	app          *app
	name, holder string
	answered     bool // the agent has answered once, so it is worth waiting for if it goes away
}

func (l *agentLease) Name() string { return escape.Quote(l.name) }

func (l *agentLease) Acquire(ctx context.Context, wait time.Duration) (g client.Grant, err error) {
	ctx, cancel := withTimeout(ctx, wait+answerTime)
	defer cancel()
	err = l.call(ctx, func(c *client.Client) (err error) {
		g, err = c.AcquireLease(ctx, l.name, l.holder, wait)
		return err
	})
	return g, err
}

func (l *agentLease) Release(ctx context.Context) error {
	return l.call(ctx, func(c *client.Client) error { return c.ReleaseLease(ctx, l.name, l.holder) })
}

// call makes a request. If the agent refuses the admin token, call reads it again, because a lease may be held for
// longer than a token lasts.
func (l *agentLease) call(ctx context.Context, request func(*client.Client) error) error {
	r, err := l.app.dial()
	if err != nil {
		return err
	}
	err = request(r.Client)
	if statusOfRefusal(err) == http.StatusUnauthorized && l.answered && l.canRereadToken() {
		if fresh, errToken := l.app.overHTTP(r.name); errToken == nil {
			l.app.remote = fresh
			err = request(fresh.Client)
		}
	}
	if err != nil {
		return l.explain(ctx, r, err)
	}
	l.answered = true
	return nil
}

// canRereadToken reports whether a new admin token can arrive. One from the environment or from a pipe never changes.
func (l *agentLease) canRereadToken() bool {
	path := l.app.tokenPath()
	return path != "" && !safefile.IsStream(path)
}

// explain returns an error for people, which is a refusal if it is worth another try.
func (l *agentLease) explain(ctx context.Context, r *remote, err error) error {
	explained := r.explain(ctx, err)
	switch status := statusOfRefusal(err); {
	case status == http.StatusConflict, status == http.StatusServiceUnavailable, status == http.StatusTooManyRequests:
		l.answered = true
		return &lead.Refusal{Held: status == http.StatusConflict, Reason: explained.Error()}
	case status == http.StatusBadRequest:
		return exit.Errorf(exit.Usage, "%w", explained)
	case status == http.StatusNotFound:
		return r.explain(ctx, tooOld(ctx, r.Client, err, "for leases"))
	case status == http.StatusUnauthorized && !l.canRereadToken():
		return explained
	case l.answered:
		return &lead.Refusal{Reason: explained.Error()}
	}
	return explained
}

// statusOfRefusal returns the HTTP status of an error, or 0 if the agent has not answered.
func statusOfRefusal(err error) int {
	if refused, ok := errors.AsType[*client.Error](err); ok {
		return refused.Status
	}
	return 0
}
