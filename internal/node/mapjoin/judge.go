// Package mapjoin decides what a join does with the maps of another cluster (rule K5 of
// replication). It does so before the node announces itself to a stranger, and again for the seed
// that has let it in, which may have been a member already.
//
// No method runs on the loop. They may be called concurrently, and most wait for the network.
package mapjoin

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/node/discovery"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/replication"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// A Config connects a [Judge] to its node.
type Config struct {
	Loop    *loop.Loop
	Maps    *replication.Maps
	Streams *link.Streams    // Streams is nil if the transport has none.
	Now     func() time.Time // Now returns the time for the stamps of entries.
	Self    func() swim.ID   // Self does not wait for the loop.
	// RestartJoin makes the node copy the maps anew. It is called on the loop.
	RestartJoin func()
	// ReportSetAside is told why entries were dropped, and the name of their backup, if any.
	ReportSetAside func(text, file string)
}

// A Judge compares our maps with those of another cluster, and merges them or gives ours up.
type Judge struct {
	cfg Config
}

// NewJudge returns the Judge of a node.
func NewJudge(cfg Config) *Judge { return &Judge{cfg} }

// A Choice says what a join does with the maps of both sides.
type Choice uint8

const (
	// CompareIfUnrelated merges unrelated maps if no key differs, and all others in any case.
	CompareIfUnrelated Choice = iota
	// CompareAlways also compares maps that are not known to be of one cluster. Agents restore
	// their maps without being told to, so an operator may not know that both sides have some.
	CompareAlways
	// Merge lets the later write of each key win.
	Merge
	// Take gives up our maps for those of the other cluster.
	Take
)

// ScreenFor returns what a join does before the node announces itself to a stranger, or nil. call
// is the context of the join: a screen may outlast it, but must not drop maps later.
func (j *Judge) ScreenFor(call context.Context, choice Choice) discovery.Screen {
	ours := j.cfg.Maps.Identity()
	isEmpty := j.cfg.Maps.Status().Usage == replica.Usage{}
	mayBeUnrelated := ours.Stage() != replica.Open && ours.HasID()
	if j.cfg.Loop.Wire().Foreign() || isEmpty || choice == Merge || (choice == CompareIfUnrelated && !mayBeUnrelated) {
		return nil
	}
	return func(ctx context.Context, at netip.AddrPort, member swim.ID) error {
		theirs, err := j.identityOfStranger(ctx, at, member)
		switch {
		case choice == CompareIfUnrelated && (err != nil || j.cfg.Maps.Identity().MayBeRelated(theirs)):
			return nil // If they are unrelated after all, the maps stay apart.
		case err != nil:
			return cannotCompare(ctx, at, err)
		case choice == Take:
			return j.takeMapsOf(call, theirs)
		case j.cfg.Maps.Identity().IsKin(theirs):
			return nil
		}
		return j.mergeUnlessConflict(ctx, at, member, theirs)
	}
}

// seedTime is how long a seed has to say whose maps it has.
const seedTime = 5 * time.Second

// RelateToSeed carries out the choice if the maps of a seed that is a member are unrelated to ours.
func (j *Judge) RelateToSeed(ctx context.Context, seed swim.ID, choice Choice) error {
	maps, at := j.cfg.Maps, seed.Addr().AddrPort()
	if j.cfg.Loop.Wire().Foreign() || maps.Identity().WelcomesAll() {
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, seedTime)
	defer cancel()
	theirs, err := maps.IdentityOf(asking, seed)
	ours := maps.Identity()
	// Members without directories are known only as seeds, and know their cluster only by those.
	isKnownAsSeed := ours.IsOfDisklessCluster() || (theirs.IsOfDisklessCluster() && ours.MayBeRelated(theirs))
	switch {
	case err != nil && (choice == Merge || choice == Take):
		return &insight.ConflictError{Advice: keptAdvice, Reason: fmt.Sprintf("%v does not say whose maps it has: %v", at, err)}
	case err != nil, !ours.IsUnrelated(theirs):
		return nil //nolint:nilerr // The node has joined, and reports unrelated maps as a problem.
	case choice == Take:
		return j.takeMapsOf(ctx, theirs)
	case choice == Merge, choice == CompareIfUnrelated && isKnownAsSeed:
		maps.Unite(theirs)
		return nil
	}
	return j.mergeUnlessConflict(ctx, at, seed, theirs)
}

// MergeLate finishes a forced join for a seed that has answered after the call.
func (j *Judge) MergeLate(ctx context.Context, _ netip.AddrPort, seed swim.ID) error {
	if err := j.cfg.Loop.DoErr(func() error { return j.cfg.Loop.Core().Announce(seed, j.cfg.Loop.Outbox()) }); err != nil {
		return err
	}
	if err := j.cfg.Loop.Await(ctx, func() bool { return j.cfg.Loop.IsActive(seed) }); err != nil {
		return err
	}
	return j.RelateToSeed(ctx, seed, Merge)
}

// backupTime is how long the disk has for the backup of the maps, while writes wait.
const backupTime = 30 * time.Second

// takeMapsOf gives up our maps for those of another cluster.
func (j *Judge) takeMapsOf(ctx context.Context, theirs replica.Identity) error {
	ctx, cancel := context.WithTimeout(ctx, backupTime)
	defer cancel()
	ctx, stop := j.cfg.Loop.UntilClosed(ctx)
	defer stop()
	hasTaken, file, err := j.cfg.Maps.TakeMapsOf(ctx, theirs)
	if err != nil {
		return &insight.ConflictError{Reason: err.Error(), Advice: keptAdvice}
	}
	if hasTaken {
		j.cfg.Loop.DoIfOpen(j.cfg.RestartJoin)
		// The time tells two reports apart, even if neither names a backup.
		when := time.Now().UTC().Format(time.RFC3339)
		j.cfg.ReportSetAside("this member dropped its maps at "+when+", and took those of another cluster", file)
	}
	return nil
}

// mergeUnlessConflict lets our maps merge with those of a member, unless that could overwrite a
// value.
func (j *Judge) mergeUnlessConflict(ctx context.Context, at netip.AddrPort, member swim.ID, theirs replica.Identity) error {
	conflict, err := j.findConflict(ctx, at, member, theirs)
	switch {
	case conflict != nil:
		return &insight.ConflictError{Advice: adviceFor(at), Reason: fmt.Sprintf(
			"%v disagrees with this member about the key %q of the map %q, "+
				"and nothing shows that the two are of one cluster", at, conflict.Key, conflict.Map)}
	case err != nil:
		return cannotCompare(ctx, at, err)
	}
	j.cfg.Maps.Unite(theirs)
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
