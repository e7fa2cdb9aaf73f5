package selkie

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// A problemKind names one kind of problem. It has the values of the public type ProblemKind.
type problemKind string

// The kinds of problems that the parts of a node report.
const (
	problemIsolated    problemKind = "isolated"
	problemNoSeed      problemKind = "no-seed"
	problemRefused     problemKind = "refused"
	problemStorage     problemKind = "storage"
	problemClock       problemKind = "clock"
	problemLost        problemKind = "lost"
	problemMaps        problemKind = "maps"
	problemSetAside    problemKind = "set-aside"
	problemUnreachable problemKind = "unreachable"
	problemDatagrams   problemKind = "datagrams"
	problemStreams     problemKind = "streams"
	problemCertificate problemKind = "certificate"
	problemConnections problemKind = "connections"
)

// A currentProblem is something that is wrong with a node at the moment.
type currentProblem struct {
	Kind  problemKind
	Since time.Time
	Text  string
}

const (
	// problemMemory is how long an incident counts as a problem.
	problemMemory = 10 * time.Minute
	// problemLogEvery is how often the log repeats one kind of problem at most.
	problemLogEvery = time.Minute
)

// problems is the list of what is wrong with a node. The parts of the node report to it. Any
// goroutine may call it.
type problems struct {
	log    *slog.Logger
	mu     sync.Mutex
	byKind map[problemKind]*reported
}

// begin reports a problem that lasts until end is called. A new text replaces the old one.
func (p *problems) begin(now time.Time, kind problemKind, text string) {
	p.report(now, kind, text, time.Time{})
}

// set begins a problem, or ends it if the text is empty.
func (p *problems) set(now time.Time, kind problemKind, text string) {
	if text == "" {
		p.end(now, kind)
		return
	}
	p.begin(now, kind, text)
}

// incident reports a problem that happened once. It ends if it does not happen again within
// problemMemory.
func (p *problems) incident(now time.Time, kind problemKind, text string) {
	p.report(now, kind, text, now.Add(problemMemory))
}

func (p *problems) report(now time.Time, kind problemKind, text string, until time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expire(now)
	r := p.byKind[kind]
	if r == nil {
		r = &reported{}
		p.byKind[kind] = r
	}
	if !r.current {
		r.currentProblem, r.current, r.unlogged = currentProblem{Kind: kind, Since: now}, true, true
	}
	r.unlogged = r.unlogged || r.Text != text
	r.Text, r.until = text, until
	p.logNew(now, r)
}

// logNew logs a text that the log lacks, unless there was a line about this kind a moment ago. The
// mutex is held.
func (p *problems) logNew(now time.Time, r *reported) {
	if r.current && r.unlogged && now.Sub(r.logged) >= problemLogEvery {
		r.logged, r.unlogged = now, false
		p.log.Warn(r.Text, "problem", string(r.Kind))
	}
}

// logDelayed logs texts that had to wait. It is called now and then.
func (p *problems) logDelayed(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expire(now)
	for _, r := range p.byKind {
		p.logNew(now, r)
	}
}

// end ends a problem, if there was one.
func (p *problems) end(now time.Time, kind problemKind) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.byKind[kind]
	if r == nil || !r.current {
		return
	}
	r.current = false
	if !r.logged.Before(r.Since) {
		p.log.Info("problem solved", "problem", string(kind), "after", now.Sub(r.Since).Round(time.Second))
	}
}

// expire ends incidents that have not happened again. The mutex is held.
func (p *problems) expire(now time.Time) {
	for _, r := range p.byKind {
		r.current = r.current && (r.until.IsZero() || !now.After(r.until))
	}
}

// has reports whether there is a problem of a kind.
func (p *problems) has(now time.Time, kind problemKind) bool {
	return slices.ContainsFunc(p.list(now), func(found currentProblem) bool { return found.Kind == kind })
}

// list returns the current problems, sorted by kind.
func (p *problems) list(now time.Time) []currentProblem {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expire(now)
	var all []currentProblem
	for _, r := range p.byKind {
		if r.current {
			all = append(all, r.currentProblem)
		}
	}
	slices.SortFunc(all, func(a, b currentProblem) int { return cmp.Compare(a.Kind, b.Kind) })
	return all
}

// A reported is a problem and its state in the log. It is kept when the problem is over, so that a
// problem that comes and goes does not fill the log.
type reported struct {
	currentProblem
	current  bool
	until    time.Time // when it ends without a call of end; zero means never
	logged   time.Time // time of the latest log line
	unlogged bool      // the log lacks this text
}

// newProblems returns an empty list that logs its problems.
func newProblems(log *slog.Logger) *problems {
	return &problems{log: log, byKind: make(map[problemKind]*reported)}
}
