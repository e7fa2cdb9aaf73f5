package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// foundingTime is how long the voters of a new group have to answer.
const foundingTime = 10 * time.Second

// Found makes 1, 3 or 5 members with a [Config.Dir] the voters of a new group, which grants its
// first lease 30 s later. Call it once, by hand, and never whenever a program starts: members that
// are cut off from their group would found a second one. With [Config.Voters] the group founds
// itself, and voters must be empty or be the members in that list. After the voters have agreed,
// Found waits up to two seconds for the news of the group, so that [Group.Status] shows it.
//
// Found fails if this member knows of a group already, unless force is set. Force recovers from the
// loss of a majority of the directories. It asserts that the missing voters are gone for good, and
// not merely cut off; otherwise two groups grant the same leases. The members of the earlier group
// join the new one, and all its leases end. Force is refused while a majority of the voters
// answers.
//
// The error wraps [ErrInvalid] if the members cannot be voters or a group exists, and
// [ErrUnavailable] if this node is not ready or a voter does not answer. In the last case the group
// may have been founded, as [Group.Status] shows.
func (g *Group) Found(ctx context.Context, force bool, voters ...selkie.ID) error {
	ctx, exit, err := g.enter(ctx)
	if err != nil {
		return err
	}
	defer exit()
	if force {
		if _, err := g.askStatus(ctx); err == nil || g.founder.reachesMajority(ctx) {
			return invalid(errors.New("a majority of the voters is running, so there is no group to recover"))
		}
	}
	return g.founder.found(ctx, force, voters)
}

// A founder creates a new Raft group, either for [Group.Found] or automatically from
// [Config.Voters].
type founder struct {
	node   *selkie.Node
	topic  *selkie.Topic
	roster *roster.Roster
	list   wire.List
}

// run founds the group whenever nothing stands in the way, if this member is the first in the list.
// With a single founder, members that have different views cannot found different groups.
func (f *founder) run(ctx context.Context) {
	if len(f.list.Names) == 0 || f.list.Names[0] != f.node.Self().Name() || f.node.WaitReady(ctx) != nil {
		return
	}
	for ctx.Err() == nil {
		view := f.roster.View()
		if len(view.Groups) == 0 && f.obstacle(view) == "" && f.found(ctx, false, nil) != nil {
			sleep(ctx, time.Second, view.Changed)
		} else {
			_ = await(ctx, view.Changed)
		}
	}
}

// reachesMajority reports whether most voters of the only group answer and still have their
// directories. This member may fail to reach their leader even then.
func (f *founder) reachesMajority(ctx context.Context) bool {
	view := f.roster.View()
	if len(view.Groups) != 1 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	var running atomic.Int32
	var asking sync.WaitGroup
	for _, seat := range view.Seats {
		if peer, ok := view.Voter(seat.ID); ok {
			asking.Go(func() {
				reply, err := wire.Ask(ctx, f.topic, peer.Member.ID, wire.Request{Op: wire.OpDescribe})
				if tag := reply.Tag; err == nil && tag.ID == seat.ID && tag.Group == view.Group && tag.State != wire.Stopped {
					running.Add(1)
				}
			})
		}
	}
	asking.Wait()
	return 2*int(running.Load()) > len(view.Seats)
}

// misconfiguration describes lists of voters that differ or names that are not unique, or returns
// the empty string.
func (f *founder) misconfiguration(view *roster.View) string {
	if others := view.Active(func(p roster.Peer) bool { return p.Tag.List != f.list.ID }); len(others) > 0 {
		if len(f.list.Names) == 0 {
			return "this member has no list of voters, but there is one on " + namesOf(others)
		}
		return fmt.Sprintf("this member's list of voters is %s, but it is different or missing on %s", strings.Join(f.list.Names, ","), namesOf(others))
	}
	for _, name := range f.list.Names {
		if named := view.Named(name); len(named) > 1 {
			return fmt.Sprintf("the members at %v and %v have the same name, %q", named[0].Member.Addr(), named[1].Member.Addr(), name)
		}
	}
	return ""
}

// obstacle says why the listed voters cannot found a group, or returns the empty string.
func (f *founder) obstacle(view *roster.View) string {
	if reason := f.misconfiguration(view); reason != "" {
		return reason
	}
	missing := slices.DeleteFunc(slices.Clone(f.list.Names), func(name string) bool {
		return slices.ContainsFunc(view.Named(name), roster.Peer.TakesPart)
	})
	if len(missing) > 0 {
		return "all voters must be present, and these are missing: " + strings.Join(missing, ", ")
	}
	return ""
}

func (f *founder) found(ctx context.Context, force bool, ids []selkie.ID) error {
	view := f.roster.View()
	if err := f.node.Ready(); err != nil && view.Group == 0 { // The node may not have heard of the existing group yet.
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	members, err := f.choose(view, ids)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, foundingTime)
	defer cancel()
	replies, err := f.askAll(ctx, members, wire.Request{Op: wire.OpDescribe})
	if err != nil {
		return err
	}
	var charter wire.Charter
	var known []roster.Peer
	for i, reply := range replies {
		peer := roster.Peer{Member: members[i], Tag: reply.Tag}
		switch {
		case peer.Tag.State != wire.Running:
			return unavailable(peer.Name() + " is closing, or cannot use its directory")
		case peer.Tag.List != replies[0].Tag.List || (peer.Tag.List != 0 && peer.Tag.List != listOf(members)):
			return invalid(fmt.Errorf("%s has a list of voters that differs from these", peer.Name()))
		}
		charter.Seats = append(charter.Seats, wire.Seat{ID: peer.Tag.ID, Name: peer.Name()})
		known = append(known, peer)
	}
	if force || replies[0].Tag.List == 0 {
		known = append(known, view.Peers...)
	} else { // Only the listed members have ever voted, so their former processes at other addresses do not matter.
		known = append(known, view.Active(func(roster.Peer) bool { return true })...)
	}
	known = slices.DeleteFunc(known, func(p roster.Peer) bool { return p.Tag.Group == 0 })
	if len(known) > 0 && !force {
		return invalid(fmt.Errorf("%s belongs to a group already; use force only if a majority of its voters is gone for good", known[0].Name()))
	}
	charter.Replaces = groupsOf(known)
	if err := charter.Check(); err != nil {
		return invalid(err)
	}
	if _, err := f.askAll(ctx, members, wire.Request{Op: wire.OpFound, Charter: charter}); err != nil {
		return err
	}
	f.awaitGroup(ctx, charter.Group())
	return nil
}

// awaitGroup waits until the voters' tags show a new group, so that this member does not deny its
// existence in the next call. Giving up is no failure, because the group has been founded anyway.
func (f *founder) awaitGroup(ctx context.Context, group wire.GroupID) {
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	for ctx.Err() == nil {
		view := f.roster.View()
		if slices.Contains(view.Groups, group) {
			return
		}
		_ = await(ctx, view.Changed)
	}
}

func (f *founder) choose(view *roster.View, ids []selkie.ID) (members []selkie.Member, err error) {
	if len(f.list.Names) > 0 {
		if reason := f.obstacle(view); reason != "" {
			return nil, unavailable(reason)
		}
		if len(ids) == 0 {
			for _, name := range f.list.Names {
				ids = append(ids, view.Named(name)[0].Member.ID)
			}
		}
	}
	if err := wire.CheckSize(len(ids)); err != nil {
		return nil, invalid(err)
	}
	for i, id := range ids {
		m, ok := f.node.Member(id.Addr().AddrPort())
		_, hasTag := m.Tag(wire.TagKey)
		switch {
		case !ok || m.ID != id || !m.State.Active():
			return nil, invalid(fmt.Errorf("%v: %w", id, selkie.ErrNotMember))
		case slices.Contains(ids[:i], id):
			return nil, invalid(fmt.Errorf("%s is named twice", roster.NameOf(m)))
		case !hasTag:
			return nil, invalid(fmt.Errorf("%s is not set up to vote"+howToVote, roster.NameOf(m)))
		}
		members = append(members, m)
	}
	return members, nil
}

// askAll sends a request to all members at once, and returns an error unless each of them agrees.
func (f *founder) askAll(ctx context.Context, members []selkie.Member, r wire.Request) ([]wire.Reply, error) {
	replies, errs := make([]wire.Reply, len(members)), make([]error, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() {
			replies[i], errs[i] = wire.Ask(ctx, f.topic, m.ID, r)
			if errs[i] == nil && replies[i].Outcome != wire.OK {
				errs[i] = errors.New(replies[i].Reason)
			}
		})
	}
	asking.Wait()
	for i, err := range errs {
		if err != nil {
			return nil, fmt.Errorf("%w: %s has not agreed to vote: %w", ErrUnavailable, roster.NameOf(members[i]), err)
		}
	}
	return replies, nil
}

func listOf(members []selkie.Member) wire.ListID {
	var names []string
	for _, m := range members {
		names = append(names, m.Name())
	}
	return wire.NewList(names).ID
}

// groupsOf returns the peers' present groups and then their replaced groups, at most
// wire.MaxReplaces in all.
func groupsOf(peers []roster.Peer) []wire.GroupID {
	var all, groups []wire.GroupID
	for _, p := range peers {
		all = append(all, p.Tag.Group)
	}
	for _, p := range peers {
		all = append(all, p.Tag.Replaces...)
	}
	for _, group := range all {
		if !slices.Contains(groups, group) && len(groups) < wire.MaxReplaces {
			groups = append(groups, group)
		}
	}
	return groups
}

func namesOf(peers []roster.Peer) string {
	var names []string
	for _, p := range peers[:min(len(peers), wire.MaxVoters)] {
		names = append(names, p.Name())
	}
	if more := len(peers) - len(names); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
