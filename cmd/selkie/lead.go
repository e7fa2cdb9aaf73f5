package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/lead"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/leader"
	"github.com/spf13/cobra"
)

func (a *app) leadCommand() *cobra.Command {
	var options lead.Options
	var services []string
	var ttl time.Duration
	c := &cobra.Command{
		Use:        "lead [flags] NAME -- COMMAND [ARG...]",
		SuggestFor: []string{"lock", "flock", "lease"},
		Short:      "Run a command on one member at a time",
		Long: `Wait for the lease NAME, run a command once, and release the lease when the command has
ended. The cluster needs voters: see --voters of 'selkie agent'. The command finds its
fencing token in SELKIE_LEASE_TOKEN. It inherits the standard streams, and signals are
forwarded to it. Processes that it leaves behind have 5 seconds to finish. They then get
SIGTERM with a warning, and SIGKILL after another 5 seconds.

If the lease cannot be renewed, the command's process group gets SIGTERM, and SIGKILL a
tenth of the TTL later, before anybody else can get the lease. The command is also killed if
this process is killed or stays suspended.

With --service, a drain of the agent or the service moves the lease to a waiting standby. The
command gets SIGTERM, and keeps the lease while it shuts down. It is evicted after 90 seconds.
If the service fails its health check or is unreachable for a minute, the lease moves too, to a
healthy standby with the same labels.
The command then gets SIGTERM, and SIGKILL within 0.8 TTL, unless it is shutting down already.

To run a cron job on one of several machines, give each the same line with --try, and a --hold
that is longer than the difference between their clocks and shorter than the job's interval.

The exit code is that of the command, or 128 plus the number of the signal that killed it.
It is 75 if the lease was lost, and 126 or 127 if the command cannot be run or found. With
--try or --timeout, it is 73 if another holder has the lease, and 69 if the holder is unknown.`,
		Example: "  selkie lead scheduler -- ./scheduler --verbose\n  selkie lead db/migrate -- sh -c './migrate --token $SELKIE_LEASE_TOKEN'" +
			"\n  selkie lead backup --try --hold 5m --quiet -- ./backup\n  selkie lead primary --service primary=8080 -- ./server",
		RunE: func(c *cobra.Command, args []string) error {
			if c.ArgsLenAtDash() != 1 || len(args) < 2 {
				return exit.Errorf(exit.Usage, "lead takes the name of a lease, then --, and then a command")
			}
			if args[0] == "" {
				return exit.Errorf(exit.Usage, "the name of the lease is empty")
			}
			switch hasTimeout := c.Flags().Changed("timeout"); {
			case hasTimeout && options.Try:
				return exit.Errorf(exit.Usage, "--try does not wait, so it cannot be combined with --timeout")
			case hasTimeout && options.Timeout <= 0:
				return exit.Errorf(exit.Usage, "--timeout must be more than 0; to ask only once, use --try")
			case c.Flags().Changed("ttl") && (ttl < api.MinLeaseTTL || ttl > api.MaxLeaseTTL):
				return exit.Errorf(exit.Usage, "--ttl must be from %v to %v", api.MinLeaseTTL, api.MaxLeaseTTL)
			case options.Hold < 0:
				return exit.Errorf(exit.Usage, "--hold must not be negative")
			case options.Hold > 0 && len(services) > 0:
				return exit.Errorf(exit.Usage, "--hold cannot be combined with --service, which would outlast its command")
			}
			offered, err := parseLeasedServices(services)
			if err != nil {
				return exit.Errorf(exit.Usage, "--service %w", err)
			}
			claim := client.Claim{Lease: args[0], Holder: leader.WithSecret(newHolder(), rand.Text()), Services: offered, TTL: ttl}
			claim.Graceful = lead.CanAskToStop && len(offered) > 0
			return lead.Run(c.Context(), &agentLease{app: a, claim: claim}, args[1:], options, a.say)
		},
	}
	c.Flags().BoolVar(&options.Try, "try", false, "do not wait if the lease is not free")
	c.Flags().DurationVar(&options.Timeout, "timeout", 0, "wait at most this long for the lease")
	c.Flags().DurationVar(&options.Hold, "hold", 0, "keep the lease at least this long, even if the command ends earlier")
	c.Flags().DurationVar(&ttl, "ttl", 0, "how long the lease outlives this process, from 3s to 30s (default: the agent's --lease-ttl)")
	c.Flags().BoolVar(&options.Quiet, "quiet", false, "do not say that another holder has the lease")
	c.Flags().StringArrayVar(&services, "service", nil, "offer NAME=PORT or NAME=IP:PORT while the lease is held (repeatable)")
	return a.talks(c)
}

// parseLeasedServices reads the values of --service. An error continues the name of the flag.
func parseLeasedServices(values []string) (services []selkie.Service, _ error) {
	for _, value := range values {
		name, text, hasAddr := strings.Cut(value, "=")
		if !hasAddr {
			return nil, fmt.Errorf("%.80q is not NAME=PORT or NAME=IP:PORT", value)
		}
		if err := servicetag.CheckName(name); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(services, func(s selkie.Service) bool { return s.Name == name }) {
			return nil, fmt.Errorf("has %s twice", name)
		}
		addr, err := servicetag.ParseAddr(text)
		if err != nil {
			return nil, fmt.Errorf("%.80q: %w", value, err)
		}
		services = append(services, selkie.Service{Name: name, Addr: addr})
	}
	return services, nil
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

// newHolder returns a unique name that tells people where the holder runs. Containers may share
// both the host name and the process ID.
func newHolder() string {
	host, err := os.Hostname()
	if err != nil || len(host) > 64 || !escape.IsWord(host) {
		host = "unknown"
	}
	return fmt.Sprintf("%s:%d:%s", host, os.Getpid(), strings.ToLower(rand.Text()[:10]))
}

// An agentLease makes the requests of 'selkie lead'.
type agentLease struct {
	app      *app
	claim    client.Claim
	answered bool // the agent has answered once, so it is worth waiting for if it goes away
}

func (l *agentLease) Name() string { return escape.Quote(l.claim.Lease) }

func (l *agentLease) Acquire(ctx context.Context, wait time.Duration) (g client.Grant, err error) {
	ctx, cancel := withTimeout(ctx, wait+answerTime)
	defer cancel()
	err = l.call(ctx, func(ctx context.Context, c *client.Client) (err error) {
		g, err = c.AcquireClaim(ctx, l.claim, wait)
		return err
	})
	return g, err
}

func (l *agentLease) Release(ctx context.Context) error {
	return l.call(ctx, func(ctx context.Context, c *client.Client) error { return c.ReleaseClaim(ctx, l.claim) })
}

// call makes a request. The holder's name lets the agent recognise one that is repeated.
func (l *agentLease) call(ctx context.Context, request func(context.Context, *client.Client) error) error {
	r, err := l.app.dial()
	if err != nil {
		return err
	}
	if err := request(repeatable(ctx), r.Client); err != nil {
		return l.explain(ctx, r, err)
	}
	l.answered = true
	return nil
}

// explain returns an error for people, which is a refusal if it is worth another try.
func (l *agentLease) explain(ctx context.Context, r *remote, err error) error {
	explained := r.explain(ctx, err)
	switch status := statusOfRefusal(err); {
	case status == http.StatusConflict, status == http.StatusGone, status == http.StatusServiceUnavailable, status == http.StatusTooManyRequests:
		l.answered = true
		return &lead.Refusal{
			Held: status == http.StatusConflict, Evicted: status == http.StatusGone, Busy: status == http.StatusTooManyRequests, Reason: explained.Error(),
		}
	case status == http.StatusBadRequest:
		return exit.Errorf(exit.Usage, "%w", explained)
	case status == http.StatusUnauthorized && r.tokenFile == nil:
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
