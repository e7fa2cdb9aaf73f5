package handlers

import (
	"context"
	"log/slog"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/insight"
)

// A Config has what a [Runner] needs.
type Config struct {
	OnEvent []string // OnEvent has the values of --on-event.
	OnQuery string   // OnQuery is empty without --on-query.
	Node    *selkie.Node
	// Events must not follow the node yet, so that the handlers get its first event. The runner
	// adds the messages of other members to it.
	Events *server.EventLog
	// Env is called before each run of a command, and returns further variables for it.
	Env func() []string
	// IsPrivate is called whenever a warning names a command, and reports whether it may show only
	// the program.
	IsPrivate func() bool
	Log       *slog.Logger
}

// A Runner runs the handlers of events and of queries.
type Runner struct {
	node    *selkie.Node
	events  *server.EventLog
	hooks   []*hook
	queries *queryRunner
}

// New returns a runner that queues events from now on.
func New(cfg Config) *Runner {
	r := &Runner{
		node:    cfg.Node,
		events:  cfg.Events,
		queries: newQueryRunner(cfg.OnQuery, cfg.Log, cfg.Env),
	}
	started := time.Now()
	internals := insight.Of(cfg.Node)
	for _, command := range cfg.OnEvent {
		h := newHook(command, cfg.Log, cfg.Env)
		h.isInformed = func() bool { return mayActOn(internals.Status(), internals.Contact(), started) }
		h.isOutdated = func(e server.Event) bool { return isOutdated(cfg.Node, e) }
		h.isPrivate = cfg.IsPrivate
		h.useSnapshots(snapshotsOf(cfg.Node))
		r.hooks = append(r.hooks, h)
		cfg.Events.Listen(h.push)
	}
	return r
}

// Start runs the handlers, once the events follow the node. Call stop after closing the node. It
// gives the handlers a short time for their remaining events, and then kills their commands.
func (r *Runner) Start() (stop func()) {
	// Otherwise a change between a handler's snapshot and its first event could be missed.
	r.events.Await()
	ctx, cancel := context.WithCancel(context.Background())
	for _, h := range r.hooks {
		go h.run(ctx)
	}
	r.queries.all.Go(func() { r.receive(ctx) })
	return func() {
		<-r.events.Ended()
		r.finishHooks()
		cancel()
		r.queries.all.Wait()
		for _, h := range r.hooks {
			<-h.done
		}
	}
}

// receive handles messages of other members until the node is closed.
func (r *Runner) receive(ctx context.Context) {
	for m := range r.node.Receive(ctx) {
		switch m.Kind {
		case selkie.KindDirect:
			r.events.Deliver(api.KindMessage, m.From, m.Payload)
		case selkie.KindBroadcast:
			r.events.Deliver(api.KindBroadcast, m.From, m.Payload)
		case selkie.KindRequest:
			from, _ := r.node.Member(m.From.Addr().AddrPort())
			r.queries.handle(ctx, m, describe.Ref(from).Name)
		}
	}
}

// finishHooks waits for the hooks to handle their remaining events, for at most hookEndTime.
func (r *Runner) finishHooks() {
	for _, h := range r.hooks {
		h.close()
	}
	end := time.After(hookEndTime)
	for _, h := range r.hooks {
		select {
		case <-h.done:
		case <-end:
			return
		}
	}
}

// Problems returns a problem for each handler that has lost events lately.
func (r *Runner) Problems() (all []client.Problem) {
	for _, h := range r.hooks {
		if p, ok := h.problem(time.Now()); ok {
			all = append(all, p)
		}
	}
	return all
}

// Warnings returns a warning for each handler whose latest run has failed.
func (r *Runner) Warnings() (all []api.Warning) {
	for _, h := range r.hooks {
		if text := h.latestFailure(); text != "" {
			all = append(all, api.Warning{Kind: api.WarningHandlers, Text: text})
		}
	}
	return all
}
