package leader

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/leader/internal/roster"
	"github.com/selkie-go/selkie/leader/internal/voter"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

// The kinds of [Group.Problems].
const (
	ProblemNoMajority   selkie.ProblemKind = "leader-majority"  // This member has known no leader of its group for 5 s.
	ProblemVoterMissing selkie.ProblemKind = "leader-voter"     // There is a majority, but a voter is missing and was not replaced.
	ProblemNotFounded   selkie.ProblemKind = "leader-unfounded" // There is no group, but voters are configured or a contender waits.
	ProblemVoters       selkie.ProblemKind = "leader-config"    // Lists of voters differ, or two voters have the same name.
	ProblemConflict     selkie.ProblemKind = "leader-conflict"  // Two unrelated groups have met, and both have stopped.
	ProblemDirectory    selkie.ProblemKind = "leader-directory" // Config.Dir is slow or full, or was damaged, deleted or copied.
	ProblemWaiting      selkie.ProblemKind = "leader-waiting"   // The group is new or has met another, and grants nothing for 30 s.
)

// graceOf is how long a condition must last to be a problem. Elections, restarts and replacements
// cause shorter ones.
var graceOf = map[selkie.ProblemKind]time.Duration{
	ProblemNoMajority:   5 * time.Second,
	ProblemVoterMissing: 15 * time.Second,
	ProblemNotFounded:   5 * time.Second,
	ProblemVoters:       5 * time.Second,
}

// Problems returns what is wrong with the group as this member sees it, sorted by kind. It does not
// wait. Each problem is also logged when it begins.
func (g *Group) Problems() []selkie.Problem { return g.diagnosis.problems() }

// A diagnosis derives human-readable problems from the voters' tags.
type diagnosis struct {
	roster  *roster.Roster
	founder *founder
	report  func() voter.Report
	log     *slog.Logger

	contenders atomic.Int64  // contenders counts the calls that wait for a lease.
	contended  chan struct{} // contended gets a value when a call begins to wait for a lease.

	mu    sync.Mutex
	since map[selkie.ProblemKind]time.Time // since has the start of each present condition.
	shown []selkie.Problem
}

func newDiagnosis(r *roster.Roster, f *founder, report func() voter.Report, log *slog.Logger) *diagnosis {
	return &diagnosis{roster: r, founder: f, report: report, log: log, contended: make(chan struct{}, 1)}
}

// noteContender records that a call waits for a lease, until done is called.
func (d *diagnosis) noteContender() (done func()) {
	d.contenders.Add(1)
	signal(d.contended)
	return func() { d.contenders.Add(-1) }
}

// run looks for problems every second, unless nobody in the cluster may vote and no call waits for
// a lease.
func (d *diagnosis) run(ctx context.Context) {
	for ctx.Err() == nil {
		view := d.roster.View()
		d.problems()
		if len(view.Peers) > 0 || len(d.founder.list.Names) > 0 || d.contenders.Load() > 0 {
			sleep(ctx, time.Second, nil)
			continue
		}
		select {
		case <-view.Changed:
		case <-d.contended:
		case <-ctx.Done():
		}
	}
}

func (d *diagnosis) problems() []selkie.Problem {
	problems, begun := d.update()
	for _, p := range begun {
		d.log.Warn(p.Text, "problem", string(p.Kind))
	}
	return problems
}

func (d *diagnosis) update() (problems, begun []selkie.Problem) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now, since := time.Now(), map[selkie.ProblemKind]time.Time{}
	for kind, text := range d.conditions(d.roster.View()) {
		since[kind] = cmp.Or(d.since[kind], now)
		if now.Sub(since[kind]) < graceOf[kind] {
			continue
		}
		problem := selkie.Problem{Kind: kind, Since: since[kind], Text: text}
		problems = append(problems, problem)
		if !slices.ContainsFunc(d.shown, func(p selkie.Problem) bool { return p.Kind == kind }) {
			begun = append(begun, problem)
		}
	}
	slices.SortFunc(problems, func(a, b selkie.Problem) int { return cmp.Compare(a.Kind, b.Kind) })
	d.since = since
	d.shown = slices.Clone(problems)
	return problems, begun
}

func (d *diagnosis) conditions(view *roster.View) map[selkie.ProblemKind]string {
	found, report := map[selkie.ProblemKind]string{}, d.report()
	if report.Trouble != "" {
		found[ProblemDirectory] = report.Trouble
	}
	isConfigured := len(d.founder.list.Names) > 0 || report.Tag.ID != 0
	if reason := d.founder.misconfiguration(view); reason != "" && isConfigured {
		found[ProblemVoters] = "No group can be founded, because " + reason + "."
		if view.Group != 0 {
			found[ProblemVoters] = "A voter that loses its directory may not be replaced, because " + reason + "."
		}
	}
	leaderless := func(advice string) string {
		return "No lease is granted, because " + d.whyLeaderless(view) + "." + advice
	}
	if pause := view.Leader.Tag.Pause; pause != "" {
		found[ProblemWaiting] = fmt.Sprintf("No lease is granted yet, because %s. That takes %.0f seconds.", pause.Reason(), wire.MaxTTL.Seconds())
	}
	switch missing := missingVoters(view); {
	case len(view.Groups) > 1:
		found[ProblemConflict] = leaderless(" Delete the directories of one group, or found a new group by force.")
	case view.Group == 0 && (isConfigured || d.contenders.Load() > 0):
		found[ProblemNotFounded] = leaderless("")
	case view.Group != 0 && !view.HasLeader() && 2*len(missing) < len(view.Seats):
		found[ProblemNoMajority] = leaderless(" Check the voters' disks, and the network between them.")
	case view.Group != 0 && !view.HasLeader():
		found[ProblemNoMajority] = leaderless(" Start the voters again with their directories. Found a new group by force only if a majority of the directories is lost.")
	case len(missing) > 0:
		found[ProblemVoterMissing] = fmt.Sprintf("The group tolerates fewer failures, because no member can replace these voters: %s.",
			strings.Join(missing, ", "))
	case len(view.Seats) < len(d.founder.list.Names):
		unseated := slices.DeleteFunc(slices.Clone(d.founder.list.Names), func(name string) bool {
			return slices.ContainsFunc(view.Seats, func(seat wire.Seat) bool { return seat.Name == name })
		})
		found[ProblemVoterMissing] = fmt.Sprintf("The group tolerates fewer failures, because these listed members do not vote yet: %s.",
			strings.Join(unseated, ", "))
	}
	return found
}

// whyLeaderless says why this member has no leader to ask, or returns the empty string if a leader
// should answer.
func (d *diagnosis) whyLeaderless(view *roster.View) string {
	missing := missingVoters(view)
	switch {
	case len(view.Groups) > 1:
		return fmt.Sprintf("two unrelated groups have met, one on %s and one on %s",
			namesOf(view.InGroup(view.Groups[0])), namesOf(view.InGroup(view.Groups[1])))
	case view.Group != 0 && len(view.Seats) == 0:
		return "no voter of the group is reachable" + describeStopped(view)
	case view.Group != 0 && 2*len(missing) >= len(view.Seats):
		return fmt.Sprintf("%d of the %d voters are missing: %s", len(missing), len(view.Seats), strings.Join(missing, ", "))
	case view.HasLeader():
		return ""
	case view.Group != 0 && len(missing) > 0:
		return "this member knows of no leader, and these voters are missing: " + strings.Join(missing, ", ")
	case view.Group != 0:
		return "this member knows of no leader: the voters have not elected one, or it is cut off from them"
	}
	if err := d.founder.node.Ready(); err != nil {
		return fmt.Sprintf("this member does not know yet whether there is a group (%s)", strings.TrimPrefix(err.Error(), "selkie: "))
	}
	switch {
	case len(d.founder.list.Names) > 0:
		return "the group has not been founded: " + cmp.Or(d.founder.obstacle(view), "it waits for "+d.founder.list.Names[0])
	case len(view.Peers) > 0:
		return "the group has not been founded"
	}
	return "this member knows of no member that may vote" + howToVote
}

// describeStopped returns a message suffix that lists the members of the group that run but do not
// vote, if there are any.
func describeStopped(view *roster.View) string {
	stopped := view.Active(func(p roster.Peer) bool { return p.Tag.Group == view.Group && !p.TakesPart() })
	var names []string
	for _, p := range stopped[:min(len(stopped), wire.MaxVoters)] {
		names = append(names, p.Name()+" (has stopped voting)")
	}
	if len(names) == 0 {
		return ""
	}
	return ": " + strings.Join(names, ", ")
}

// missingVoters returns the names of the voters that are not running, with a reason if the member
// itself is still active.
func missingVoters(view *roster.View) (names []string) {
	for _, seat := range view.Seats {
		if _, ok := view.Voter(seat.ID); ok {
			continue
		}
		switch named := view.Named(seat.Name); {
		case len(named) == 0:
			names = append(names, seat.Name)
		case named[0].TakesPart():
			names = append(names, seat.Name+" (has lost its directory)")
		default:
			names = append(names, seat.Name+" (has stopped voting)")
		}
	}
	return names
}

const howToVote = "; see --voters and --may-vote of 'selkie agent', or leader.Config"
