package experiment

import (
	"fmt"
	"time"

	"github.com/selkie-go/selkie/sim"
	"github.com/selkie-go/selkie/swim"
)

// churn is E20: members come and go for hours, and the network loses some packets. No running member
// may be declared down, no member that left may come back, and no member may have more updates to send
// than there were changes.
var churn = Experiment{
	ID:       "E20",
	Title:    "hours of membership churn",
	Source:   "requirements of operators",
	trials:   churnTrials,
	conclude: concludeChurn,
}

// A churnSetup is a cluster whose members are replaced at a constant rate.
type churnSetup struct {
	nodes   int
	lasts   time.Duration
	hourly  float64 // fraction of the members that is replaced per hour
	loss    float64
	usually bool // also runs without --full
}

var churnSetups = []churnSetup{
	{nodes: 200, lasts: 2 * time.Hour, hourly: 0.1, loss: 0.01, usually: true},
	{nodes: 200, lasts: time.Hour, hourly: 1, loss: 0.001, usually: true},
	{nodes: 1000, lasts: 24 * time.Hour, hourly: 0.1 / 24, loss: 0.01},
	{nodes: 5000, lasts: time.Hour, hourly: 0.1, loss: 0.001},
}

func (s churnSetup) name(what string) string {
	return fmt.Sprintf("%s, N = %d, %.3g %% an hour, %g %% loss", what, s.nodes, 100*s.hourly, 100*s.loss)
}

func churnTrials(full bool) []Trial {
	var trials longestFirst
	for i, s := range churnSetups {
		if full || s.usually {
			trials.add(s.nodes*int(s.lasts/time.Minute), func() Observations { return s.observe(seedOf("E20", i, 0)) })
		}
	}
	return trials.list()
}

// A turnover replaces members and counts the errors of the others.
type turnover struct {
	*sim.World
	name         func(what string) string
	rnd          rng
	left         map[sim.ID]swim.Instant // when they left
	changes      []swim.Instant          // of the last minute
	o            Observations
	wrong, again float64
}

// observe replaces members at random moments. Half of them leave, and half crash.
func (s churnSetup) observe(seed uint64) Observations {
	t := turnover{World: sim.NewKnown(seed, onLAN(holding(sim.LAN.Config)), s.nodes), name: s.name, rnd: newRNG(seed, "churn"), left: map[sim.ID]swim.Instant{}, o: Observations{}}

	t.ReachOnFirstSend()
	for _, n := range t.Nodes() {
		setSeeds(n, 0, 1, 2)
		n.OnNotify = func(note swim.Notification[sim.ID]) { t.check(&note) }
	}
	t.Impair("loss", nil, nil, sim.Link{Loss: s.loss})
	t.Run(20 * time.Second)
	apart := time.Duration(float64(time.Hour) / (float64(s.nodes) * s.hourly))
	for at := t.rnd.duration(0, 2*apart); at < s.lasts; at += t.rnd.duration(0, 2*apart) {
		t.After(at, t.replace)
	}
	for range s.lasts / (10 * time.Second) {
		t.Run(10 * time.Second)
		t.sample()
	}
	t.Run(2 * time.Minute)
	report := t.Report()
	for kind, name := range map[sim.NewsKind]string{sim.NewsLeave: "a leave", sim.NewsStart: "a start", sim.NewsCrash: "a crash"} {
		for _, news := range report.Of(kind) {
			if news.Missing == 0 && news.Everywhere >= 0 {
				t.o.add(s.name(name), news.Everywhere.Seconds())
			}
		}
	}
	t.o.add(s.name("wrong"), t.wrong)
	t.o.add(s.name("again"), t.again)
	return t.o
}

// check counts wrong notifications.
func (t *turnover) check(note *swim.Notification[sim.ID]) {
	m := &note.Member
	if m.ID.Node >= uint32(len(t.Nodes())) {
		return
	}
	about := t.Nodes()[m.ID.Node]
	switch {
	case note.Kind == swim.NotifyDown && m.State == swim.Down && about.Running() && about.Core().Self().ID == m.ID:
		t.wrong++
	case note.Kind == swim.NotifyUp:
		// A member that joins at the same moment may get a list with members that leave.
		if at, left := t.left[m.ID]; left && t.Now().Sub(at) > 5*time.Second {
			t.again++
		}
	}
}

// replace ends one member, and another one joins.
func (t *turnover) replace() {
	old := t.Nodes()[3+t.rnd.IntN(len(t.Nodes())-3)]
	if !old.Running() || old.Core().Self().State != swim.Alive {
		return
	}
	if t.rnd.IntN(2) == 0 {
		t.left[old.Core().Self().ID] = t.Now()
		old.Do((*sim.Core).Leave)
		t.After(10*time.Second, old.Crash)
	} else {
		old.Crash()
	}
	t.changes = append(t.changes, t.Now(), t.Now())
	next := t.Add()
	next.OnNotify = func(note swim.Notification[sim.ID]) { t.check(&note) }
	next.Start(sim.Boot{})
}

// sample records the largest backlog, and how far it exceeds the recent changes.
func (t *turnover) sample() {
	for len(t.changes) > 0 && t.Now().Sub(t.changes[0]) > time.Minute {
		t.changes = t.changes[1:]
	}
	most := 0
	for _, n := range t.Nodes() {
		if n.Running() {
			most = max(most, n.Core().Stats().Backlog)
		}
	}
	t.o.add(t.name("backlog"), float64(most))
	t.o.add(t.name("beyond"), float64(max(0, most-len(t.changes))))
}

func concludeChurn(o Observations, out *Outcome) {
	for _, s := range churnSetups {
		depth := o[s.name("backlog")]
		if len(depth) == 0 {
			continue
		}
		out.atMost(s.name("running members that are reported down"), 0, 0, sum(o[s.name("wrong")]), s.nodes)
		out.atMost(s.name("members that left and come back"), 0, 0, sum(o[s.name("again")]), s.nodes)
		out.atMost(s.name("updates to send beyond the changes of the last minute, p99"), 0, 0, quantile(o[s.name("beyond")], 0.99), len(depth))
		out.shown(s.name("updates to send, most"), quantile(depth, 1), len(depth))
		for _, what := range []string{"a start", "a leave", "a crash"} {
			times := o[s.name(what)]
			out.shown(s.name("seconds until all know "+what+", median"), quantile(times, 0.5), len(times))
			out.shown(s.name("seconds until all know "+what+", p99"), quantile(times, 0.99), len(times))
		}
	}
}
