package main

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/spf13/cobra"
)

func (a *app) servicesCommand() *cobra.Command {
	var all, watch bool
	c := &cobra.Command{
		Use:        "services [[LABEL.]NAME]",
		SuggestFor: []string{"endpoints", "catalog"},
		Short:      "List the usable endpoints of services",
		Long: `List the usable endpoints of one service, or of all services. An endpoint is usable if its
member is alive or suspect, is not drained, and reports no failure. It is avoided if its
member does not answer this agent's pings while another endpoint does, or if several
members suspect it. LABEL.NAME lists only the instances with a label, or in that zone.

Stale endpoints are listed too: those of a restarting agent, and the last known ones of a
service if this agent may be cut off. The exit code is 3 if there is no usable or stale
endpoint, even with --all, and 1 if the agent has not joined its cluster and cannot know.

--watch prints the whole list again whenever it changes: as one line of JSON, or as a table
that ends with an empty line. It outlasts a restart of the agent, and prints nothing while
the endpoints are unknown.`,
		Example: "  selkie services web -o json\n  selkie services --all",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			name := strings.Join(args, "")
			switch err := servicetag.CheckSelector(name); {
			case err != nil && len(args) > 0:
				return exit.Errorf(exit.Usage, "%w", err)
			case watch && all:
				return exit.Errorf(exit.Usage, "--watch cannot be combined with --all")
			case watch:
				return a.watchServices(c.Context(), name)
			}
			return a.listServices(c.Context(), name, all)
		},
	}
	c.Flags().BoolVar(&all, "all", false, "also list failing, drained, avoided and down endpoints, with the reason")
	c.Flags().BoolVar(&watch, "watch", false, "print the list again whenever it changes")
	return a.prints(a.talks(c), "text", "json", "jsonl")
}

// readOffers returns the offers of a service or of all, whether usable or not. It warns if the list
// of all may lack some.
func (a *app) readOffers(ctx context.Context, name string) (offers []client.Service, err error) {
	read := func() error {
		offers, err = askPatiently(ctx, a, func(c *client.Client, ctx context.Context) ([]client.Service, error) {
			return c.Services(ctx, name, true)
		})
		return err
	}
	if name == "" {
		err = a.readAndWarn(ctx, read)
	} else {
		err = read()
	}
	return offers, err
}

func (a *app) listServices(ctx context.Context, name string, all bool) error {
	offers, err := a.readOffers(ctx, name)
	if err != nil {
		return err
	}
	usable := slices.DeleteFunc(slices.Clone(offers), func(s client.Service) bool { return !describe.IsEndpoint(s) })
	if slices.ContainsFunc(offers, func(s client.Service) bool { return s.Stale && s.Reason != describe.Restarts }) {
		a.say("warning: this agent may be cut off, so it lists the last known endpoints of members that are down")
	}
	shown := usable
	if all {
		shown = offers
	}
	switch err := a.printServices(shown, all); {
	case err != nil || len(usable) > 0:
		return err
	case len(offers) == 0:
		return exit.Errorf(exit.Nothing, "no member offers %s", cmp.Or(name, "a service"))
	case all:
		return exit.Errorf(exit.Nothing, "no endpoint is usable")
	}
	return exit.Errorf(exit.Nothing, "%s not usable: --all says why", cli.CountOf(len(offers), "endpoint is", "endpoints are"))
}

func (a *app) watchServices(ctx context.Context, name string) error {
	var printed []client.Service
	open := func(r *remote) iter.Seq2[[]client.Service, error] { return r.WatchServices(ctx, name) }
	for offers, err := range follow(ctx, a, open, true, func() {}) {
		switch {
		case err != nil:
		case printed != nil && slices.Equal(offers, printed): // The stream has begun again.
		case a.wantsJSON():
			err = printLine(a.out, offers)
		default:
			err = cmp.Or(a.printServices(offers, false), printText(a.out, ""))
		}
		if err != nil {
			return err
		}
		printed = offers
	}
	return nil
}

func (a *app) printServices(offers []client.Service, withStatus bool) error {
	switch {
	case a.wantsJSON():
		return printList(a, offers)
	case len(offers) == 0:
		return nil
	}
	rows := [][]string{{"SERVICE", "ADDRESS", "MEMBER", "LABELS", "STATUS"}}
	for _, s := range offers {
		status := "usable"
		switch {
		case s.Stale:
			status = "stale: " + s.Reason
		case s.OnlyFor != "" && !s.Usable:
			status = escape.Line(s.Reason)
		case s.OnlyFor != "":
			status = "usable " + escape.Line(s.Reason)
		case s.Avoided:
			status = "avoided: " + s.Reason
		case s.Silent:
			status = "kept: " + s.Reason
		case !s.Usable:
			status = "not usable: " + s.Reason
		}
		rows = append(rows, []string{escape.Quote(s.Name), s.Addr.String(), escape.Quote(s.Member), cmp.Or(escape.Line(s.Labels), "-"), status})
	}
	hasLabels := slices.ContainsFunc(offers, func(s client.Service) bool { return s.Labels != "" })
	for i := range rows {
		if !withStatus {
			rows[i] = rows[i][:4]
		}
		if !hasLabels {
			rows[i] = slices.Delete(rows[i], 3, 4)
		}
	}
	return printTable(a.out, rows)
}
