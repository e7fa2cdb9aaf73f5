package joining

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/status"
	"github.com/selkie-go/selkie/swim"
)

// Two members. Ann has started before Ben.
var ann, ben = parttest.WithGeneration(parttest.Ann, 10), parttest.WithGeneration(parttest.Ben, 20)

const (
	start = swim.Instant(time.Second)
	// seedTime is how long the seeds, and the members of a saved state, may take to answer.
	seedTime = 5 * time.Second
)

// records stands for the core. The embedded interface has the methods that a machine does not call.
type records struct {
	loop.Records
	members []swim.Member[swim.ID]
	doubted []swim.Member[swim.ID]
}

func (c *records) set(m swim.Member[swim.ID]) {
	c.members = append(slices.DeleteFunc(c.members, func(old swim.Member[swim.ID]) bool { return old.ID == m.ID }), m)
}

func (c *records) Member(addr swim.Addr) (swim.Member[swim.ID], bool) {
	for _, m := range c.members {
		if m.ID.Addr() == addr {
			return m, true
		}
	}
	return swim.Member[swim.ID]{}, false
}

func (c *records) Active() iter.Seq[swim.Member[swim.ID]] {
	return slices.Values(slices.DeleteFunc(slices.Clone(c.members), func(m swim.Member[swim.ID]) bool { return !m.Active() }))
}

// Self returns a node that has started after Ann and before Ben.
func (c *records) Self() swim.Member[swim.ID] {
	return swim.Member[swim.ID]{ID: parttest.WithGeneration(parttest.Ann, 15)}
}

func (c *records) Doubted() iter.Seq[swim.Member[swim.ID]] { return slices.Values(c.doubted) }
func (c *records) Known() iter.Seq[swim.Member[swim.ID]]   { return slices.Values(c.members) }
func (c *records) NumActive() int                          { return len(slices.Collect(c.Active())) }
func (c *records) Reached(swim.ID) bool                    { return true }
func (c *records) Reading() bool                           { return false }
func (c *records) Config() swim.Config                     { return swim.LAN(100) }

// A rig takes the roles of everything around a machine, and records what the machine asks for.
type rig struct {
	*Machine
	t    *testing.T
	core *records
	now  swim.Instant

	hasHeard, isSearching, mayHideCluster bool
	hasMissingName                        bool
	listsNobody, areMostSilent            bool
	isLooking, haveRefused                bool
	lacksTags, isAbsent                   map[swim.ID]bool

	// answers has the members that answer a question for their list at once.
	answers map[swim.ID]bool
	// open has the questions that wait for their outcomes, the oldest first.
	open       []Question
	isFetching bool
	// isFetchBlocked says that the stream of the fetch does not open.
	isFetchBlocked bool

	outputs []string
}

func newRig(t *testing.T, cfg Config) *rig {
	r := &rig{t: t, core: &records{}, now: start, lacksTags: make(map[swim.ID]bool), isAbsent: make(map[swim.ID]bool)}
	r.answers = make(map[swim.ID]bool)
	cfg.Core, cfg.Seeds, cfg.Metadata, cfg.FirstWaitEnds = r.core, r, r, start.Add(seedTime)
	cfg.IsAbsent = func(id swim.ID) bool { return r.isAbsent[id] }
	cfg.ListsOthers = func() bool {
		return slices.ContainsFunc(r.core.members, func(m swim.Member[swim.ID]) bool { return m.State != swim.Left })
	}
	cfg.CopyMaps = func(id swim.ID) { r.record("copy %s again", nameOf(id)) }
	cfg.GaveUp = func(id swim.ID) { r.record("give up %s", nameOf(id)) }
	cfg.Ask = func(q Question) {
		r.open = append(r.open, q)
		if q.ForTags {
			r.record("ask %s for tags", nameOf(q.To))
		} else if !r.answers[q.To] {
			r.record("ask %s", nameOf(q.To))
		}
	}
	r.Machine = New(cfg)
	return r
}

func nameOf(id swim.ID) string { return map[swim.ID]string{ann: "ann", ben: "ben"}[id] }

func (r *rig) record(format string, args ...any) {
	r.outputs = append(r.outputs, fmt.Sprintf(format, args...))
}

func (r *rig) HasHeard() bool                    { return r.hasHeard }
func (r *rig) IsSearching() bool                 { return r.isSearching }
func (r *rig) IsLooking() bool                   { return r.isLooking }
func (r *rig) MayHideCluster() bool              { return r.mayHideCluster }
func (r *rig) Lacks(m swim.Member[swim.ID]) bool { return r.lacksTags[m.ID] }
func (r *rig) ShowNobody() bool                  { return !r.mayHideCluster || r.hasMissingName }
func (r *rig) ListsNobody() bool                 { return r.listsNobody }
func (r *rig) AreMostSilent() bool               { return r.areMostSilent }
func (r *rig) IsFetching() bool                  { return r.isFetching }
func (r *rig) IsFetchOpen() bool                 { return r.isFetching && !r.isFetchBlocked }

func (r *rig) IsSeeking(m swim.Member[swim.ID]) bool {
	return r.Lacks(m) && loop.IsActive(r.core, m.ID)
}

func (r *rig) CopyOnce(from swim.ID) {
	r.isFetching = true
	r.record("fetch tags from %s", nameOf(from))
}

func (r *rig) LacksAny() bool { return slices.ContainsFunc(r.core.members, r.Lacks) }

func (r *rig) HaveSeedsHadTime() (bool, swim.Instant) {
	if end := start.Add(seedTime); r.now < end && !r.haveRefused {
		return false, end
	}
	return true, loop.Never
}

// state names the standing of the machine.
func (r *rig) state() string {
	s := r.Standing()
	name := [...]string{AwaitingMaps: "maps", AwaitingList: "list", AwaitingMetadata: "metadata", Joined: "joined"}[s.Stage]
	if s.WasAlone {
		name += ", alone"
	}
	if s.IsRefreshing && r.Doubt() == status.None {
		name += ", refreshing"
	}
	if r.HasMembersEarly() {
		name += ", has members"
	}
	reasons := map[status.Reason]string{
		status.MayBeFirst:       ", awaits a call",
		status.AwaitingCall:     ", awaits a call",
		status.SeedsAreSilent:   ", silent seeds",
		status.MembersAreSilent: ", silent members",
		status.SourceIsDown:     ", lost source",
		status.CatchingUp:       ", catching up",
	}
	return name + reasons[r.Doubt()]
}

// An input is something that happens to a node. The machine advances after each.
type input func(*rig)

func (r *rig) apply(inputs ...input) {
	for _, in := range inputs {
		in(r)
		r.Advance(r.now)
		if len(r.open) > 0 && !r.open[0].ForTags && r.answers[r.open[0].To] {
			r.apply(isAnswered)
		}
	}
}

// isAnswered and isInVain end the oldest open question.
func isAnswered(r *rig) { r.endQuestion(true) }
func isInVain(r *rig)   { r.endQuestion(false) }

func (r *rig) endQuestion(isAnswered bool) {
	q := r.open[0]
	r.open = r.open[1:]
	r.NoteAnswer(q, isAnswered, r.now)
}

func fetchEnds(r *rig)      { r.isFetching = false }
func fetchIsBlocked(r *rig) { r.isFetchBlocked = true }
func fetchOpens(r *rig)     { r.isFetchBlocked = false }

// after lets time pass, and advances the machine whenever it is due.
func after(d time.Duration) input {
	return func(r *rig) {
		end := r.now.Add(d)
		for r.Advance(r.now); r.Due() <= end; r.Advance(r.now) {
			if r.Due() <= r.now {
				r.t.Fatalf("the machine stays due at %v", r.now.Sub(start))
			}
			r.now = r.Due()
		}
		r.now = end
	}
}

func hear(id swim.ID) input {
	return func(r *rig) {
		r.hasHeard = true
		r.core.set(parttest.Alive(id))
		r.core.doubted = slices.DeleteFunc(r.core.doubted, func(m swim.Member[swim.ID]) bool { return m.ID == id })
		r.Heard(id)
	}
}

// hearsRejection lets the node hear a member that rejects its generation, and so is not active.
func hearsRejection(r *rig) { r.hasHeard = true }

// saved adds a member of a saved state, which has not answered.
func saved(id swim.ID) input {
	return func(r *rig) {
		r.isAbsent[id] = true
		r.core.set(parttest.Alive(id))
	}
}

// remembered adds a member that the node had when it crashed.
func remembered(id swim.ID) input {
	return func(r *rig) {
		r.core.set(parttest.Alive(id))
		r.core.doubted = append(r.core.doubted, parttest.Alive(id))
	}
}

// refusingSeeds makes the node one of several seeds, of which all others refuse it.
func refusingSeeds(r *rig) {
	r.isLooking = true
	r.haveRefused = true
	r.mayHideCluster = false
}

func silentSeeds(r *rig) {
	r.isLooking = true
	r.mayHideCluster = true
}

func missingName(r *rig) { r.hasMissingName = true }

func emptyList(r *rig) { r.listsNobody = true }

func mostAreSilent(are bool) input { return func(r *rig) { r.areMostSilent = are } }

func joins(seed swim.ID) input {
	return func(r *rig) { r.Refresh(seed, r.now) }
}

func becomes(id swim.ID, state swim.State) input {
	return func(r *rig) { r.core.set(swim.Member[swim.ID]{ID: id, State: state}) }
}

func copied(c Copy) input { return func(r *rig) { r.NoteCopy(c, r.now) } }

func copying(c Copy) input { return func(r *rig) { r.NoteLongCopy(c, r.now) } }

// listFrom lets a member answer the questions for its list from now on.
func listFrom(id swim.ID) input { return func(r *rig) { r.answers[id] = true } }

func lacksTags(id swim.ID, lacks bool) input { return func(r *rig) { r.lacksTags[id] = lacks } }

func lacksProof(has bool) input { return func(r *rig) { r.mayHideCluster = has } }

func searching(is bool) input { return func(r *rig) { r.isSearching = is } }

func restart(r *rig) { r.Restart() }

func ownCopy(r *rig) { r.NoteOwnCopy() }

// losesSource lets a node with its own copy hear Ann, who goes down before her maps are copied.
func losesSource(r *rig) { r.apply(ownCopy, hear(ann), becomes(ann, swim.Down), after(seedTime)) }

func forgetsAll(r *rig) { r.core.members = nil }

// searchFinds runs one search among members that have not joined, and records its steps as one
// output. A member without an outcome answers, and waits for nobody.
func searchFinds(outcomes map[swim.ID]Outcome) input {
	return func(r *rig) {
		var steps []string
		for step := r.BeginSearch(r.now); step.Action != Stop; step = r.ContinueSearch(outcomes[step.From], r.now) {
			if step.Action == Pause {
				steps = append(steps, "pause")
				continue
			}
			steps = append(steps, nameOf(step.From))
			if !outcomes[step.From].HasFailed {
				r.NoteCopy(Copy{From: step.From}, r.now)
			}
		}
		r.record("search [%s]", strings.Join(steps, " "))
	}
}
