package main

import (
	"context"
	"errors"
	"iter"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/spf13/cobra"
)

// evictTime is longer than the agent waits for the end of an evicted lease.
const evictTime = 45 * time.Second

func (a *app) leaderEvictCommand() *cobra.Command {
	c := &cobra.Command{
		Use:        "evict LEASE",
		SuggestFor: []string{"release", "revoke", "unlock", "kick", "delete"},
		Short:      "Take a lease from its holder",
		Long: `Take a lease from its holder, so that a waiting contender gets it. The voters refuse the
holder's renewals, and the lease ends when the holder has stopped or its TTL has run out.
So two holders never run at once. The evicted holder may compete for the lease again.

The command returns when the lease has ended. It exits with 3 if the lease was free.`,
		Example: "  selkie leader evict report",
		Args:    cobra.ExactArgs(1),
		RunE:    func(c *cobra.Command, args []string) error { return a.evict(c.Context(), args[0]) },
	}
	return a.talks(c)
}

func (a *app) evict(ctx context.Context, lease string) error {
	evicted, err := ask(ctx, a, evictTime, func(c *client.Client, ctx context.Context) (client.Holder, error) {
		evicted, err := c.Evict(ctx, lease)
		return evicted, asUsage(err)
	})
	switch {
	case err != nil:
		return err
	case evicted == client.Holder{}:
		return exit.Errorf(exit.Nothing, "nobody holds the lease %s", escape.Quote(lease))
	}
	a.say("evicted %s on %s from the lease %s", escape.Quote(evicted.Name), escape.Quote(evicted.Member), escape.Quote(lease))
	return nil
}

// asUsage turns the agent's refusal of an argument into a usage error.
func asUsage(err error) error {
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Status == http.StatusBadRequest {
		return exit.Errorf(exit.Usage, "%s", escape.Line(refused.Reason))
	}
	return err
}

// A leaseEvent is a line of "selkie watch --leases".
type leaseEvent struct {
	Time   time.Time      `json:"time"`
	Kind   leaseEventKind `json:"kind"`
	Lease  string         `json:"lease,omitempty"`
	Holder string         `json:"holder,omitempty"`
	Member string         `json:"member,omitempty"`
	Addr   string         `json:"member_addr,omitempty"`
	Token  uint64         `json:"token,omitempty"`
	Reason string         `json:"reason,omitempty"`
}

type leaseEventKind string

const (
	leaseHeld    leaseEventKind = "held"
	leaseFree    leaseEventKind = "free"
	leaseUnknown leaseEventKind = "unknown"
)

// watchLeases prints the holder of a lease, or those of all if the name is empty, and then each
// change.
func (a *app) watchLeases(ctx context.Context, name string, reconnect bool, count int) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	shown, printed := holderPrinter{lease: name}, 0
	var isDone bool
	var errPrint error
	show := func(list client.Holders) {
		for _, e := range shown.update(list) {
			if isDone {
				return
			}
			errPrint = a.printLeaseEvent(e)
			printed++
			isDone = errPrint != nil || printed == count
		}
	}
	interrupted := func() {
		if reconnect && printed > 0 {
			show(client.Holders{Unavailable: "the agent does not answer"})
		}
		if isDone {
			cancel()
		}
	}
	open := func(r *remote) iter.Seq2[client.Holders, error] { return explainingHolders(r.WatchHolders(ctx, name)) }
	for list, err := range follow(ctx, a, open, reconnect, interrupted) {
		if err != nil && !isDone {
			return err
		}
		show(list)
		if isDone {
			break
		}
	}
	return errPrint
}

// explainingHolders explains the refusals of a stream of holders.
func explainingHolders(stream iter.Seq2[client.Holders, error]) iter.Seq2[client.Holders, error] {
	return func(yield func(client.Holders, error) bool) {
		stream(func(list client.Holders, err error) bool {
			return yield(list, asUsage(err))
		})
	}
}

// A holderPrinter turns lists of holders into events.
type holderPrinter struct {
	lease   string                   // the only one that is watched, or empty
	holders map[string]client.Holder // as they were last known
	isKnown bool
	reason  string // why they are unknown
}

// update returns the events that a list causes. At the start and after an unknown time, these
// describe every lease.
func (p *holderPrinter) update(list client.Holders) (events []leaseEvent) {
	now := time.Now()
	if list.Holders == nil {
		if p.isKnown || p.reason != list.Unavailable {
			events = append(events, leaseEvent{Time: now, Kind: leaseUnknown, Lease: p.lease, Reason: list.Unavailable})
		}
		p.isKnown = false
		p.reason = list.Unavailable
		return events
	}
	next := make(map[string]client.Holder, len(list.Holders))
	for _, h := range list.Holders {
		next[h.Lease] = h
	}
	for _, lease := range slices.Sorted(maps.Keys(p.holders)) {
		if _, isHeld := next[lease]; !isHeld {
			events = append(events, leaseEvent{Time: now, Kind: leaseFree, Lease: lease})
		}
	}
	for _, h := range list.Holders {
		if old := p.holders[h.Lease]; !p.isKnown || old.Token != h.Token || old.Member != h.Member {
			events = append(events, leaseEvent{Time: now, Kind: leaseHeld, Lease: h.Lease, Holder: h.Name, Member: h.Member, Addr: h.MemberAddr, Token: h.Token})
		}
	}
	if !p.isKnown && len(events) == 0 {
		events = append(events, leaseEvent{Time: now, Kind: leaseFree, Lease: p.lease})
	}
	p.holders = next
	p.isKnown = true
	return events
}

func (a *app) printLeaseEvent(e leaseEvent) error {
	if a.wantsJSON() {
		return printLine(a.out, e)
	}
	text := "all leases"
	if e.Lease != "" {
		text = escape.Quote(e.Lease)
	}
	switch e.Kind {
	case leaseHeld:
		text += "  by " + escape.Quote(e.Holder) + " on " + escape.Quote(e.Member) + " with token " + strconv.FormatUint(e.Token, 10)
	case leaseUnknown:
		text += "  " + escape.Line(e.Reason)
	case leaseFree:
	}
	return printText(a.out, "%s  %-9s %s", e.Time.Format("15:04:05.000"), e.Kind, text)
}
