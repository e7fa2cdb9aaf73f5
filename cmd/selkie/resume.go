package main

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/spf13/cobra"
)

func (a *app) resumeCommand() *cobra.Command {
	var wait time.Duration
	var services []string
	c := &cobra.Command{
		Use:         "resume",
		SuggestFor:  []string{"undrain", "uncordon"},
		Annotations: otherwise("it resumes the agent that --admin names"),
		Short:       "Put a drained agent's services back into rotation",
		Long: `End the drain of an agent, or with --service that of one service. Neither ends the other.
An agent that is shutting down refuses.

Health checks run again at once, and each service becomes usable after its first success.
In a rolling deployment, use --wait: the exit code is 3 unless the resumed services are
usable within that time. It waits for the instances on this machine whatever their labels,
so remove those that you have stopped, as after a blue-green switch. An expired instance
counts only if its service has no other. If a service follows a lease that another machine
holds, --wait waits for the holder only if --service names that service.`,
		Example: "  selkie resume --wait 30s\n  selkie resume --service web --wait 30s",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if wait < 0 {
				return exit.Errorf(exit.Usage, "--wait must not be negative")
			}
			targets, err := drainTargets(services)
			if err != nil {
				return err
			}
			return a.resume(c.Context(), targets, wait)
		},
	}
	c.Flags().DurationVar(&wait, "wait", 0, "how long to wait for the services to become usable")
	c.Flags().StringArrayVar(&services, "service", nil, "resume only this service; repeatable")
	nameValue(c, "service", "NAME")
	return a.talks(c)
}

// requestResume resumes a service, or the whole agent if service is empty, and says what has
// happened.
func requestResume(ctx context.Context, c *client.Client, service string) (string, error) {
	outcomes := map[bool]string{true: " has resumed", false: " was not drained, so nothing has changed"}
	if service != "" {
		wasDrained, err := c.ResumeService(ctx, service)
		return service + outcomes[wasDrained], err
	}
	before, err := c.Self(ctx)
	wasDrained := err != nil || describe.Drain(before.Member) != ""
	self, err := c.Resume(ctx)
	return describe.Called(describe.Ref(self)) + outcomes[wasDrained], err
}

func (a *app) resume(ctx context.Context, targets []string, wait time.Duration) error {
	err := a.tellEach(ctx, targets, func(ctx context.Context, c *client.Client, service string) error {
		outcome, err := requestResume(ctx, c, service)
		if err == nil {
			a.say("%s", outcome)
		}
		return err
	})
	if err != nil {
		return err
	}
	began := time.Now()
	for _, service := range targets {
		if err := a.awaitUsable(ctx, service, began, wait); err != nil {
			return err
		}
	}
	return nil
}

// awaitUsable waits for a resumed service, or for all if service is empty.
func (a *app) awaitUsable(ctx context.Context, service string, began time.Time, wait time.Duration) error {
	for end := began.Add(wait); ; {
		unusable, drained, err := a.unusableServices(ctx, service)
		switch {
		case err != nil || unusable == "":
			for _, name := range drained {
				a.say("%s is still drained: 'selkie resume --service %[1]s' ends that", name)
			}
			return err
		case wait == 0:
			a.say("%s", unusable)
			return nil
		case time.Now().After(end):
			return exit.Errorf(exit.Nothing, "after %v, %s", wait, unusable)
		}
		if err := chans.Sleep(ctx, retry); err != nil {
			return err
		}
	}
}

// unusableServices says why a service of the agent is not usable, or, if the name is empty, any
// service that has no drain of its own. It also names the services that it has passed over because
// of such a drain.
func (a *app) unusableServices(ctx context.Context, service string) (why string, drained []string, err error) {
	var offers []client.Service
	isOutside := false // of its cluster, so that it lists no services
	err = a.tell(ctx, answerTime, func(c *client.Client, ctx context.Context) (err error) {
		self, err := c.Self(ctx)
		if err != nil || self.Incomplete != "" { // The agent would refuse, or keep us waiting.
			isOutside = true
			return err
		}
		offers, err = c.Services(ctx, "", true)
		if statusOfRefusal(err) == http.StatusServiceUnavailable {
			isOutside = true
			return nil
		}
		return err
	})
	if err != nil {
		return "", nil, err
	}
	self, err := ask(ctx, a, answerTime, (*client.Client).Self) // afterwards, because one that has left lists nothing
	if err != nil {
		return "", nil, err
	}
	if !self.Member.State.Active() {
		return "the agent is no longer a member", nil, nil
	}
	if isOutside {
		offers = describe.Services(slices.Values([]selkie.Member{self.Member}), nil)
	}
	offers = describe.WithoutReplaced(offers)
	_, isDrained := self.Member.Drained()
	leased := leasedOffers(offers, service)
	offers = slices.DeleteFunc(offers, func(s client.Service) bool {
		hasOwnDrain := !isDrained && servicetag.IsDrain(s.Reason) && s.Reason != servicetag.GivingWay
		if hasOwnDrain && service == "" && s.MemberAddr == self.Member.Addr() {
			drained = append(drained, s.Name)
		}
		waitsForLease := servicetag.WaitsForLease(s.Reason)
		return s.MemberAddr != self.Member.Addr() || waitsForLease || s.Name != service && (service != "" || hasOwnDrain)
	})
	if len(offers) == 0 && len(leased) > 0 { // This machine is a standby, so only the holder can serve.
		return whyUnusable(leased), nil, nil
	}
	if service != "" && len(offers) == 0 {
		return service + " has no instance", nil, nil
	}
	offers = slices.DeleteFunc(offers, describe.IsSetAside)
	return whyUnusable(offers), slices.Compact(drained), nil
}

// leasedOffers returns the offers of a service that have the token of a lease.
func leasedOffers(offers []client.Service, service string) []client.Service {
	return slices.DeleteFunc(slices.Clone(offers), func(s client.Service) bool {
		return s.Name != service || s.Token == 0
	})
}

// whyUnusable names the services with an instance that is not usable. Others may have replaced an
// expired instance.
func whyUnusable(offers []client.Service) string {
	var reasons []string
	for _, s := range offers {
		isReplaced := s.Reason == servicetag.NotRenewed && slices.ContainsFunc(offers, func(o client.Service) bool { return o.Name == s.Name && o.Usable })
		if !s.Usable && !isReplaced {
			reasons = append(reasons, escape.Quote(s.Name)+" is not usable: "+s.Reason)
		}
	}
	return strings.Join(slices.Compact(reasons), "; ")
}
