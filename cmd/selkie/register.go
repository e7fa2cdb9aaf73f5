package main

import (
	"context"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/spf13/cobra"
)

func (a *app) registerCommand() *cobra.Command {
	var ttl time.Duration
	var failure string
	c := &cobra.Command{
		Use:        "register [LABEL.]NAME=[IP:]PORT",
		SuggestFor: []string{"renew", "heartbeat"},
		Short:      "Register or renew an instance of a service",
		Long: `Register an instance of a service at an agent, or renew it. A service can have several
instances on one machine, each with its own address. Run the command again every second,
because an agent that restarts can lose the instance. Without a renewal within the TTL, the
instance stops being usable. Labels precede the name, each with a dot, and replace those of
the previous call. If it succeeds, it prints nothing but warnings.`,
		Example: "  selkie register blue.v2.web=8081 --ttl 30s\n  selkie register web=8081 --failure 'warming up'",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := parseInstance(args[0])
			if err != nil {
				return err
			}
			if ttl < api.MinTTL || ttl > api.MaxTTL {
				return exit.Errorf(exit.Usage, "--ttl must be from 1s to 24h, not %v", ttl)
			}
			name, _, _ := strings.Cut(args[0], "=")
			a.warn(cli.NameWarnings(name)...)
			s.Failure = failure
			return a.tell(c.Context(), answerTime, func(c *client.Client, ctx context.Context) error {
				return c.Register(ctx, s, ttl)
			})
		},
	}
	c.Flags().DurationVar(&ttl, "ttl", 30*time.Second, "how long the instance stays usable without a renewal")
	c.Flags().StringVar(&failure, "failure", "", "why the instance cannot take work at the moment")
	nameValue(c, "failure", "TEXT")
	return a.talks(c)
}

func (a *app) deregisterCommand() *cobra.Command {
	return a.talks(&cobra.Command{
		Use:        "deregister NAME=[IP:]PORT",
		SuggestFor: []string{"unregister", "withdraw"},
		Short:      "Remove a registered instance of a service",
		Long: `Remove an instance that was registered at an agent. Load balancers need a few seconds to
notice, so wait before you stop its server.`,
		Example: "  selkie deregister web=8081",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := parseInstance(args[0])
			if err != nil {
				return err
			}
			return a.tell(c.Context(), answerTime, func(c *client.Client, ctx context.Context) error {
				wasRegistered, err := c.Deregister(ctx, s)
				if err == nil && !wasRegistered {
					a.say("%s was not registered, so nothing has changed", args[0])
				}
				return err
			})
		},
	})
}

func parseInstance(text string) (s selkie.Service, err error) {
	name, addr, ok := strings.Cut(text, "=")
	if !ok {
		return s, exit.Errorf(exit.Usage, "%.80q is not NAME=PORT or NAME=IP:PORT", text)
	}
	if s.Name, s.Labels, err = servicetag.SplitLabelled(name); err == nil {
		s.Addr, err = servicetag.ParseAddr(addr)
	}
	if err != nil {
		return s, exit.Errorf(exit.Usage, "%w", err)
	}
	return s, nil
}
