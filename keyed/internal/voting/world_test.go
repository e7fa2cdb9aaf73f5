package voting

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// This file runs voters and coordinators on one goroutine, in steps of made-up time. Nothing but its
// seed decides what happens.

const (
	stepTime = 500 * time.Millisecond
	// detectionTime is after how long the member list shows a silent host as down.
	detectionTime = 5 * time.Second
	// leaveTime is how long a host tries to hand over.
	leaveTime = 10 * time.Second
)

// A host is one process with a voter and a coordinator.
type host struct {
	name    string // All processes of one machine have the same name and address.
	process plan.Process
	id      selkie.ID

	voter       *Voter
	coordinator *Coordinator
	isPausing   bool // Its coordinator was outbid, and skips a step.
	copies      copies
	// hasAccepted has the version of each plan that the voter has ever accepted.
	hasAccepted map[plan.Version]bool

	isRunning bool
	// refuses says that connections from and to the host are refused, because it has crashed or its
	// proxy has.
	refuses  bool
	side     int
	leavesAt time.Time
	ended    Standing // It is Unknown until the host has left, was removed or was replaced.
	// heard has the time at which the host could last reach each other one.
	heard     map[plan.Process]time.Time
	isRetired bool
}

type world struct {
	t      *testing.T
	random *rand.Rand
	began  time.Time
	now    time.Time
	hosts  []*host // The oldest comes first.
	loss   float64 // This share of the polls and of the votes is lost.
	values values

	log       []string
	lastShown string // It describes the latest plan in the log.
}

func newWorld(t *testing.T, seed uint64) *world {
	began := time.Unix(1e9, 0)
	return &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), began: began, now: began}
}

func (w *world) logf(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%v: ", w.now.Sub(w.began))+fmt.Sprintf(format, args...))
}

// start starts a process on a machine, whose name is one letter.
func (w *world) start(name string) *host {
	process := plan.Process(len(w.hosts) + 1)
	var id selkie.ID
	assert.Must(w.t, id.UnmarshalText(fmt.Appendf(nil, "10.0.0.%d:7946#%d", name[0], process)))
	newTerm := func() plan.Term { return plan.Term(w.random.Uint64N(1<<40) + 1) }
	h := &host{
		name: name, process: process, id: id, isRunning: true,
		heard: make(map[plan.Process]time.Time), hasAccepted: make(map[plan.Version]bool),
		voter: NewVoter(process, "", w.now), coordinator: NewCoordinator(Config{Self: process, NeedsMajority: true, NewTerm: newTerm}),
	}
	if former := w.on(name); former != nil {
		former.isRunning = false
		former.ended = max(former.ended, Replaced)
		h.side = former.side
	}
	w.hosts = append(w.hosts, h)
	return h
}

// on returns the latest process of a machine, or nil.
func (w *world) on(name string) *host {
	for _, h := range slices.Backward(w.hosts) {
		if h.name == name {
			return h
		}
	}
	return nil
}

func (w *world) host(process plan.Process) *host { return w.hosts[process-1] }

func (w *world) running() []*host {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return !h.isRunning })
}

func (h *host) crash() {
	h.isRunning = false
	h.refuses = true
}

func (w *world) heal() {
	w.loss = 0
	for _, h := range w.hosts {
		h.side = 0
		h.refuses = h.refuses && !h.isRunning
	}
}

func reaches(from, to *host) bool {
	return from == to || (to.isRunning && from.side == to.side && !from.refuses && !to.refuses)
}

// listOf returns the member list of a host. It shows the end of a host on all sides of a partition
// at once, as a client could tell them.
func (w *world) listOf(h *host) *List {
	// The first hosts know their cluster. A later founder would be told of a table that still runs.
	hasTable := func(other *host) bool { return other.voter.Accepted() != nil }
	list := &List{Hosts: make(map[plan.Process]Listed), KnowsCluster: !slices.ContainsFunc(w.running(), hasTable)}
	for _, other := range w.hosts {
		listed := Listed{Standing: other.ended, IsAnnounced: true, Name: other.name, IsLeaving: !other.leavesAt.IsZero()}
		switch {
		case other.ended != Unknown:
		case reaches(h, other):
			listed.Standing = Active
			list.Running = append(list.Running, other.id)
			h.heard[other.process] = w.now
		case w.now.Sub(h.heard[other.process]) < detectionTime:
			listed.Standing = Active
		default:
			listed.Standing = Down
		}
		listed.IsRefusing = other != h && (h.refuses || other.refuses) && h.side == other.side
		listed.IsRetired = other.isRetired && !listed.IsRunning()
		list.Hosts[other.process] = listed
	}
	return list
}

// run lets some time pass.
func (w *world) run(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end) && !w.t.Failed(); {
		w.now = w.now.Add(stepTime)
		hosts := w.running()
		w.random.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
		for _, h := range hosts {
			w.coordinate(h)
			w.serve(h)
			w.followLeave(h)
		}
	}
}

// coordinate lets a host poll if it takes itself for the oldest that runs.
func (w *world) coordinate(h *host) {
	list := w.listOf(h)
	isOlder := func(other *host) bool { return other.process < h.process && list.Hosts[other.process].IsRunning() }
	if h.isPausing || slices.ContainsFunc(w.hosts, isOlder) {
		h.isPausing = false
		h.coordinator.Resign()
		return
	}
	// Faults begin between two steps, so some steps end in the middle of a change.
	for range 1 + w.random.IntN(8) {
		switch w.poll(h, list) {
		case Idle:
			return
		case Outbid:
			h.isPausing = true
			return
		case Advanced, Proposing:
		}
	}
}

// poll carries out one request of a host's coordinator.
func (w *world) poll(h *host, list *List) Result {
	request := h.coordinator.Request(w.now, h.voter.Accepted())
	round := request.NewRound(w.now)
	for _, to := range w.hosts {
		isTarget := request.Poll.Proposal == nil || slices.Contains(request.Targets, to.id)
		if !isTarget || !to.isRunning || !reaches(h, to) || w.random.Float64() < w.loss {
			continue
		}
		vote := to.voter.Answer(request.PollFor(to.id), w.now)
		to.hasAccepted[to.voter.Accepted().VersionOrZero()] = true
		w.checkFollowedPlan(to)
		to.follow()
		vote.HasData = to.voter.Committed() != nil
		vote.Filled = w.fill(to)
		if w.random.Float64() >= w.loss {
			round.AddVote(to.id, vote)
		}
	}
	result := h.coordinator.Conclude(round, list, w.now)
	if proposal := request.Poll.Proposal; proposal != nil && result == Advanced {
		w.noteCommitted(proposal)
	}
	return result
}

// checkFollowedPlan fails if a host follows a plan that one of its live hosts has not accepted, and
// which that host may therefore contradict (rule T2).
func (w *world) checkFollowedPlan(h *host) {
	followed := h.voter.Committed()
	if followed == nil {
		return
	}
	for _, other := range followed.Hosts {
		if other.IsLive() && !w.host(other.Process).hasAccepted[followed.Version] {
			w.t.Fatalf("%s follows a plan that %s has not accepted, after:\n%s", h.name, w.host(other.Process).name, strings.Join(w.log, "\n"))
		}
	}
}

func (w *world) noteCommitted(p *plan.Plan) {
	for _, h := range w.hosts {
		_, isListed := p.Host(h.process)
		h.isRetired = !isListed && h.voter.Accepted() != nil
	}
	if text := w.describe(p); text != w.lastShown {
		w.lastShown = text
		w.logf("committed: %s", text)
	}
}

// describe names the hosts of a plan, and says what it has lost.
func (w *world) describe(p *plan.Plan) string {
	var words []string
	for _, h := range p.Hosts {
		notes := map[plan.Seat][]string{plan.Joining: {"joining"}, plan.Retiring: {"retiring"}, plan.Unseated: {"without a vote"}}[h.Seat]
		if !h.IsLive() {
			notes = append(notes, "excluded")
		}
		word := w.host(h.Process).name
		if notes != nil {
			word += " (" + strings.Join(notes, ", ") + ")"
		}
		words = append(words, word)
	}
	text := strings.Join(words, ", ")
	if slices.ContainsFunc(p.Places[:], func(place plan.Place) bool { return place.Start == plan.AfterLoss }) {
		text += "; some parts begin anew"
	}
	if p.Doubt != 0 {
		text += "; in doubt"
	}
	return text
}

// followLeave ends a host that has given up its vote, or has run out of time.
func (w *world) followLeave(h *host) {
	committed := h.voter.Committed()
	self, _ := committed.Host(h.process)
	isRetired := self.Seat == plan.Unseated && !committed.HasPlaceOn(h.process)
	if h.leavesAt.IsZero() || (!isRetired && w.now.Before(h.leavesAt)) {
		return
	}
	h.crash()
	h.ended = Left
	if isRetired {
		w.logf("%s has left", h.name)
		return
	}
	w.logf("%s has left, and reports that it could not hand over", h.name)
	w.values.excuse(&h.copies)
}

// servers returns the names of the hosts that have a lease.
func (w *world) servers() (names []string) {
	for _, h := range w.running() {
		if h.voter.Lease().Holds(w.now) {
			names = append(names, h.name)
		}
	}
	slices.Sort(names)
	return names
}
