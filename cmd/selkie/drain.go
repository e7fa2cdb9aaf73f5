package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/spf13/cobra"
)

func (a *app) drainCommand() *cobra.Command {
	var services []string
	c := &cobra.Command{
		Use:        "drain [REASON]",
		SuggestFor: []string{"cordon", "maint", "maintenance"},
		Short:      "Take an agent's services out of rotation",
		Long: `Drain an agent until 'selkie resume'. It stays a member, but its services are not usable
and it owns no keys. The other members learn of this within a second, and show the first
200 bytes of REASON, which must not be the name of another member or of a service.

With --service, only that service is drained, with all its instances, and no keys move.

With --data-dir, the drain survives a restart. If it cannot be saved, the agent is still
drained, and the exit code is 1.`,
		Example: "  selkie drain 'kernel update'\n  selkie drain --service web deploy",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			targets, err := drainTargets(services)
			if err != nil {
				return err
			}
			return a.drain(c.Context(), targets, strings.Join(args, ""))
		},
	}
	c.Flags().StringArrayVar(&services, "service", nil, "drain only this service; repeatable")
	nameValue(c, "service", "NAME")
	return a.talks(c)
}

// drainTargets returns the distinct values of --service. Without any, it returns the empty name,
// which stands for the whole agent.
func drainTargets(services []string) ([]string, error) {
	if len(services) == 0 {
		return []string{""}, nil
	}
	for _, service := range services {
		if err := servicetag.CheckName(service); err != nil {
			return nil, exit.Errorf(exit.Usage, "--service: %w", err)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(services))), nil
}

// tellEach makes a call for each target. If the agent refuses one, the others are still tried.
func (a *app) tellEach(ctx context.Context, targets []string, call func(context.Context, *client.Client, string) error) error {
	var failures []error
	for _, target := range targets {
		err := a.tell(ctx, answerTime, func(c *client.Client, ctx context.Context) error { return call(ctx, c, target) })
		if failures = append(failures, err); errors.As(err, new(*exit.Error)) {
			break // the agent is unreachable, or needs another token
		}
	}
	return errors.Join(failures...)
}

func (a *app) drain(ctx context.Context, targets []string, reason string) error {
	if err := api.CheckText(reason); err != nil {
		return exit.Errorf(exit.Usage, "%w", err)
	}
	if members, err := a.members(ctx); err == nil { // a failure must not prevent the drain
		if err := checkReason(reason, members); err != nil {
			return err
		}
	} else if coded, ok := errors.AsType[*exit.Error](err); ok && coded.Code == exit.Unreachable {
		return err
	}
	return a.tellEach(ctx, targets, func(ctx context.Context, c *client.Client, service string) error {
		outcome, isSaved, err := requestDrain(ctx, c, service, reason)
		if err != nil {
			return err
		}
		a.say("%s", outcome)
		if !isSaved {
			a.say("a restart ends the drain: only an agent with --data-dir saves it")
		}
		return nil
	})
}

func requestDrain(ctx context.Context, c *client.Client, service, reason string) (outcome string, isSaved bool, err error) {
	if service != "" {
		isSaved, err = c.DrainService(ctx, service, reason)
		return service + " is " + servicetag.DrainFailure(reason), isSaved, err
	}
	self, isSaved, err := c.Drain(ctx, reason)
	return describe.Called(describe.Ref(self)) + " is " + describe.Drain(self), isSaved, err
}

// checkReason refuses a reason that was probably meant as what to drain, which is how other tools
// take the argument.
func checkReason(reason string, members []selkie.Member) error {
	word := strings.TrimSpace(reason)
	names := func(m selkie.Member) bool {
		return strings.EqualFold(word, m.Name()) || word == m.Addr().String() || word == m.Addr().Addr().String()
	}
	if word == "" || slices.ContainsFunc(members, func(m selkie.Member) bool { return m.Self && names(m) }) {
		return nil
	}
	const advice = "To drain this whole agent, give another reason, such as: selkie drain 'maintenance work'"
	if slices.ContainsFunc(members, names) {
		return exit.Errorf(exit.Usage, "%q is another member, but the argument of drain is a reason, so nothing was drained\n"+
			"To drain that member, run 'selkie drain' on its machine, or name its admin endpoint with --admin.\n%s", word, advice)
	}
	for _, m := range members {
		for s := range m.Services() {
			if strings.EqualFold(word, s.Name) {
				return exit.Errorf(exit.Usage, "%q is a service, but the argument of drain is a reason, so nothing was drained\n"+
					"To drain that service, run: selkie drain --service %s\n%s", word, s.Name, advice)
			}
		}
	}
	return nil
}
