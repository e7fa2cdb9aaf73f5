package selkie

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/node/discovery"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/replica"
)

// This file decides what a join does with the maps of another cluster (rule K5 of replication). It
// does so before the node announces itself to a stranger, and again for the seed that has let it
// in, which may have been a member already.

// A mapsChoice says what a join does with the maps of both sides.
type mapsChoice uint8

const (
	// compareIfUnrelated merges unrelated maps if no key differs, and all others in any case.
	compareIfUnrelated mapsChoice = iota
	// compareAlways also compares maps that are not known to be of one cluster. Agents restore
	// their maps without being told to, so an operator may not know that both sides have some.
	compareAlways
	mergeMaps
	takeMaps
)

// screenFor returns what a join does before the node announces itself to a stranger, or nil. call
// is the context of the join: a screen may outlast it, but must not drop maps later.
func (n *Node) screenFor(call context.Context, choice mapsChoice) discovery.Screen {
	ours := n.maps.replicated.Identity()
	isEmpty := n.maps.replicated.Status().Usage == replica.Usage{}
	mayBeUnrelated := ours.Stage() != replica.Open && ours.HasID()
	if n.wire.Foreign() || isEmpty || choice == mergeMaps || (choice == compareIfUnrelated && !mayBeUnrelated) {
		return nil
	}
	return func(ctx context.Context, at netip.AddrPort, member ID) error {
		theirs, err := n.identityOfStranger(ctx, at, member)
		switch {
		case choice == compareIfUnrelated && (err != nil || n.maps.replicated.Identity().MayBeRelated(theirs)):
			return nil // If they are unrelated after all, the maps stay apart.
		case err != nil:
			return cannotCompare(ctx, at, err)
		case choice == takeMaps:
			return n.takeMapsOf(call, theirs)
		case n.maps.replicated.Identity().IsKin(theirs):
			return nil
		}
		return n.mergeUnlessConflict(ctx, at, member, theirs)
	}
}

// relateToSeed carries out the choice if the maps of a seed that is a member are unrelated to ours.
func (n *Node) relateToSeed(ctx context.Context, seed ID, choice mapsChoice) error {
	maps, at := n.maps.replicated, seed.Addr().AddrPort()
	if n.wire.Foreign() || maps.Identity().Stage() == replica.Open {
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	theirs, err := maps.IdentityOf(asking, seed)
	ours := maps.Identity()
	// Members without directories are known only as seeds, and know their cluster only by those.
	isKnownAsSeed := ours.IsOfDisklessCluster() || (theirs.IsOfDisklessCluster() && ours.MayBeRelated(theirs))
	switch {
	case err != nil && (choice == mergeMaps || choice == takeMaps):
		return &insight.ConflictError{Advice: keptAdvice, Reason: fmt.Sprintf("%v does not say whose maps it has: %v", at, err)}
	case err != nil, !ours.IsUnrelated(theirs):
		return nil //nolint:nilerr // The node has joined, and reports unrelated maps as a problem.
	case choice == takeMaps:
		return n.takeMapsOf(ctx, theirs)
	case choice == mergeMaps, choice == compareIfUnrelated && isKnownAsSeed:
		maps.Unite(theirs)
		return nil
	}
	return n.mergeUnlessConflict(ctx, at, seed, theirs)
}

// mergeLate finishes a forced join for a seed that has answered after the call.
func (n *Node) mergeLate(ctx context.Context, _ netip.AddrPort, seed ID) error {
	if err := n.loop.DoErr(func() error { return n.core.Announce(seed, n.out) }); err != nil {
		return err
	}
	if err := n.loop.Await(ctx, func() bool { return n.loop.IsActive(seed) }); err != nil {
		return err
	}
	return n.relateToSeed(ctx, seed, mergeMaps)
}

// backupTime is how long the disk has for the backup of the maps, while writes wait.
const backupTime = 30 * time.Second

// takeMapsOf gives up our maps for those of another cluster.
func (n *Node) takeMapsOf(ctx context.Context, theirs replica.Identity) error {
	ctx, cancel := context.WithTimeout(ctx, backupTime)
	defer cancel()
	ctx, stop := n.loop.UntilClosed(ctx)
	defer stop()
	hasTaken, file, err := n.maps.replicated.TakeMapsOf(ctx, theirs)
	if err != nil {
		return &insight.ConflictError{Reason: err.Error(), Advice: keptAdvice}
	}
	if hasTaken {
		n.loop.DoIfOpen(n.joining.Restart)
		// The time tells two reports apart, even if neither names a backup.
		when := time.Now().UTC().Format(time.RFC3339)
		n.maps.ReportSetAside("this member dropped its maps at "+when+", and took those of another cluster", file)
	}
	return nil
}

// mergeUnlessConflict lets our maps merge with those of a member, unless that could overwrite a
// value.
func (n *Node) mergeUnlessConflict(ctx context.Context, at netip.AddrPort, member ID, theirs replica.Identity) error {
	conflict, err := n.findConflict(ctx, at, member, theirs)
	switch {
	case conflict != nil:
		return &insight.ConflictError{Advice: adviceFor(at), Reason: fmt.Sprintf(
			"%v disagrees with this member about the key %q of the map %q, "+
				"and nothing shows that the two are of one cluster", at, conflict.Key, conflict.Map)}
	case err != nil:
		return cannotCompare(ctx, at, err)
	}
	n.maps.replicated.Unite(theirs)
	return nil
}

func cannotCompare(ctx context.Context, at netip.AddrPort, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return &insight.ConflictError{
		Reason: fmt.Sprintf("the maps of this member cannot be compared with those of %v, which needs a connection: %v", at, err),
		Advice: fmt.Sprintf(keptAdvice+`
Allow TCP to %v, and try again.
To merge them unseen, so that the later write of each key wins, run 'selkie join --force %[1]v', or call Node.ForceJoin.`, at),
	}
}

const keptAdvice = "Both sides keep their maps."

func adviceFor(at netip.AddrPort) string {
	return fmt.Sprintf(keptAdvice+`
To merge them, so that the later write of each key wins, run 'selkie join --force %v'.
To give up this side's maps, run 'selkie join --take-maps %[1]v' on each member of it.
A Go program calls Node.ForceJoin or Node.JoinAndTakeMaps.`, at)
}

// identityOfStranger asks a member that the node has not joined for the identity of its maps. It is
// missing if that member runs release 0.12.
func (n *Node) identityOfStranger(ctx context.Context, at netip.AddrPort, member ID) (replica.Identity, error) {
	answer, err := n.askStranger(ctx, at, member, replica.AskNoEntries())
	if err != nil {
		return replica.Identity{}, err
	}
	return replica.IdentityIn(answer)
}

// findConflict returns an entry of ours for which the cluster of a member has another value, or
// nil. It may return one beside an error.
func (n *Node) findConflict(ctx context.Context, at netip.AddrPort, member ID, theirs replica.Identity) (*replica.Entry, error) {
	var search *replica.ConflictSearch
	n.maps.replicated.With(func(store *replica.Store) { search = store.NewConflictSearch(theirs) })
	for question := search.Next(); question != nil; question = search.Next() {
		answer, err := n.askStranger(ctx, at, member, question)
		if err == nil {
			n.maps.replicated.With(func(*replica.Store) { err = search.Handle(answer) })
		}
		if err != nil {
			return search.Conflict(), err
		}
	}
	return search.Conflict(), nil
}

// strangerTime is how long a member of another cluster has for one answer.
const strangerTime = 3 * time.Second

func (n *Node) askStranger(ctx context.Context, at netip.AddrPort, member ID, question []byte) (answer []byte, err error) {
	streams := n.client.Streams()
	if streams == nil {
		return nil, link.ErrMessage
	}
	ctx, cancel := context.WithTimeout(ctx, strangerTime)
	defer cancel()
	message := append(link.AppendMessage(nil, link.KindCompare, n.Self().ID, member), question...)
	err = streams.AskAddress(ctx, at, message, func(m link.Message) error {
		answer = m.Body
		return nil
	})
	return answer, err
}

// answerStranger answers a question of askStranger. Its sender has passed the same checks as a
// member, and could read the maps by joining.
func (n *Node) answerStranger(s *link.Stream, m link.Message) error {
	var answer []byte
	var err error
	n.maps.replicated.With(func(store *replica.Store) {
		answer, err = store.AnswerStranger(n.now(), m.Body)
	})
	if err != nil {
		return err
	}
	return s.WriteAll(answersTo(m, m.To, nil, answer))
}
