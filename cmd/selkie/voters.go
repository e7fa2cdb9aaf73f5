package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/spf13/cobra"
)

func (a *app) leaderCommand() *cobra.Command {
	c := &cobra.Command{
		Use:        "leader",
		SuggestFor: []string{"raft", "voters", "leases"},
		Short:      "Inspect or found the group that grants leases, or evict a holder",
		Long: `Inspect or found the group of 1, 3 or 5 voters that grants leases. It grants and renews
them only while a majority of the voters runs. There are two ways to get a group:

  selkie agent --voters a,b,c   The group founds itself once all three are present.
  selkie agent --may-vote       You run 'selkie leader found' once. Any agent with this
                                flag can later take the place of a missing voter.`,
	}
	c.AddCommand(a.leaderStatusCommand(), a.leaderFoundCommand(), a.leaderEvictCommand())
	return c
}

func (a *app) leaderStatusCommand() *cobra.Command {
	c := &cobra.Command{
		Use:        "status",
		SuggestFor: []string{"list", "ls", "show", "info"},
		Short:      "List the voters and the holders of leases",
		Long: `List the voters and the holders of leases. The Raft leader coordinates the voters, and need
not hold any lease.

Without an answer from a majority of the voters, the holders are unknown, which is null in
JSON. The command then lists the voters as far as the agent knows them, and exits with 1.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return a.leaderStatus(c.Context()) },
	}
	return a.prints(a.talks(c), "text", "json")
}

func (a *app) leaderStatus(ctx context.Context) error {
	status, err := ask(ctx, a, answerTime, (*client.Client).Leader)
	switch {
	case err != nil:
		return err
	case a.output == "json":
		err = printJSON(a.out, status)
	case len(status.Voters) > 0:
		err = cmp.Or(printTable(a.out, append(voterRows(status.Voters), nil)), printTable(a.out, holderRows(status)))
	}
	if err == nil && status.Holders == nil {
		return errors.New(escape.Line(status.Unavailable))
	}
	return err
}

func voterRows(voters []client.Voter) [][]string {
	rows := [][]string{{"VOTER", "ADDRESS", "STATUS"}}
	for _, v := range voters {
		status := "unreachable"
		switch {
		case v.Leader:
			status = "Raft leader"
		case v.Reachable:
			status = "reachable"
		case v.Addr == "": // its member may be present, but without its directory
			status = "missing"
		}
		rows = append(rows, []string{escape.Quote(v.Name), cmp.Or(v.Addr, "-"), status})
	}
	return rows
}

func holderRows(status client.Leader) [][]string {
	switch {
	case status.Holders == nil:
		return [][]string{{"The holders of leases are unknown."}}
	case len(status.Holders) == 0 && status.GrantsIn > 0:
		return [][]string{{fmt.Sprintf("The group begins to grant leases in %v.", max(status.GrantsIn.Round(time.Second), time.Second))}}
	case len(status.Holders) == 0:
		return [][]string{{"No lease is held."}}
	}
	rows := [][]string{{"LEASE", "HOLDER", "MEMBER", "TOKEN", "HELD FOR"}}
	ages := make(map[uint64]string)
	for _, t := range status.Tenures {
		ages[t.Token] = age(t.From)
		if t.BeganEarlier {
			ages[t.Token] = "over " + age(t.From)
		}
	}
	for _, h := range status.Holders {
		rows = append(rows, []string{h.Lease, escape.Quote(h.Name), escape.Quote(h.Member), strconv.FormatUint(h.Token, 10), cmp.Or(ages[h.Token], "-")})
	}
	return rows
}

func (a *app) leaderFoundCommand() *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use:        "found [NAME...]",
		SuggestFor: []string{"bootstrap", "init", "create", "recover"},
		Short:      "Found the group that grants leases",
		Long: `Found the group that grants leases. The names are those of 1, 3 or 5 running agents with
--may-vote. A new group waits 30 seconds before its first grant.

Run this command once, by hand. In a start script, it could found a second group on the
other side of a partition.

A group that has lost the disks of a majority of its voters stays stopped. --force replaces
it with a new group, and asserts that those voters are gone for good. If they still run, a
lease can have two holders. If the agent has --voters, you can omit the names.`,
		Example:           "  selkie leader found web-1 web-2 web-3",
		ValidArgsFunction: a.completeMembers,
		RunE:              func(c *cobra.Command, args []string) error { return a.foundLeader(c.Context(), args, force) },
	}
	c.Flags().BoolVar(&force, "force", false, "replace a group that has lost a majority of its voters for good")
	return a.talks(c)
}

func (a *app) foundLeader(ctx context.Context, args []string, force bool) error {
	var names []string
	for _, arg := range args {
		names = append(names, strings.Split(arg, ",")...) // as in --voters
	}
	if slices.Contains(names, "") {
		return exit.Errorf(exit.Usage, "the name of a voter is empty")
	}
	err := a.tell(ctx, 2*answerTime, func(c *client.Client, ctx context.Context) error {
		return asUsage(c.FoundLeader(ctx, names, force))
	})
	if err == nil {
		a.say("the group is founded: 'selkie leader status' shows when it begins to grant leases")
	}
	return err
}
