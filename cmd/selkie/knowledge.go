package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/chans"
)

// This file finds out how far the answers of an agent speak for its cluster.

// incompleteWarning is followed by the agent's reason.
const incompleteWarning = "this agent does not know its cluster, so there may be more than it lists: "

// oldestRelease is the minor version of the oldest agent that the commands support.
const oldestRelease = 11

// isTooOld reports whether an agent runs an unsupported release. Other programs may not know theirs.
func isTooOld(self client.Self) bool {
	var major, minor int
	_, _ = fmt.Sscanf(self.Version, "v%d.%d", &major, &minor) // Both stay 0 if it names no release.
	return self.Profile != "" && major == 0 && minor < oldestRelease
}

// whyIncomplete asks the agent why it does not know its cluster. It ignores errors, which the next
// request reports.
func (a *app) whyIncomplete(ctx context.Context) string {
	self, _ := ask(ctx, a, answerTime, (*client.Client).Self)
	return self.Incomplete
}

// warnIfIncomplete warns if the agent does not know its cluster, and reports whether it has warned.
func (a *app) warnIfIncomplete(ctx context.Context) bool {
	why := a.whyIncomplete(ctx)
	if why != "" {
		a.warn(incompleteWarning + why)
	}
	return why != ""
}

// warnOfUnknownFailures passes on the agent's warning that its list may lack members that are down.
func (a *app) warnOfUnknownFailures(ctx context.Context) {
	var warnings []api.Warning
	_ = a.tell(ctx, answerTime, func(c *client.Client, ctx context.Context) error { // The list is useful without them.
		return c.Call(ctx, http.MethodGet, "/api/v1/warnings", nil, &warnings)
	})
	for _, w := range warnings {
		if w.Kind == api.WarningMembers {
			a.warn(w.Text)
		}
	}
}

// awaitWholeMaps gives an agent that has just started a few seconds to read the maps of its
// cluster. It returns why the agent still lacks them, or "".
func (a *app) awaitWholeMaps(ctx context.Context) (unknown string, err error) {
	deadline := time.Now().Add(api.KnowTime)
	for {
		self, err := ask(ctx, a, answerTime, (*client.Client).Self)
		if err != nil || self.Incomplete == "" || time.Now().After(deadline) {
			return self.Incomplete, err
		}
		if err := chans.Sleep(ctx, retry); err != nil {
			return "", err
		}
	}
}

// askPatiently is like ask for a read that the agent holds back while it is about to know its
// cluster. An agent that answers nothing at all is noticed as soon as by ask.
func askPatiently[T any](ctx context.Context, a *app, call func(*client.Client, context.Context) (T, error)) (T, error) {
	var none T
	agent, err := a.dial()
	if err != nil {
		return none, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		const usualTime = 100 * time.Millisecond
		if chans.Sleep(ctx, usualTime) == nil && agent.isSilent(ctx) {
			cancel(errSilent)
		}
	}()
	return ask(ctx, a, api.KnowTime+answerTime, call)
}
