package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/replica"
)

// This file has the checks that compare members.

func members(e *Evidence) (found []Finding) {
	byState := make(map[selkie.State][]string)
	moves := describe.Moves(e.Members)
	for _, m := range e.Members {
		if at := m.Addr().String(); moves[at] == "" {
			byState[m.State] = append(byState[m.State], at)
		}
	}
	add := func(kind concern.Kind, what string, addrs []string) {
		if len(addrs) > 0 {
			found = append(found, access.FindingsOf(kind.With(what+": "+e.list(addrs)))...)
		}
	}
	add(concern.MembersDown, "down", byState[selkie.Down])
	add(concern.MembersSuspected, "suspect", byState[selkie.Suspect])
	byName := e.livingByName()
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if len(byName[name]) > 1 {
			add(concern.SharedName, "several members have one name", byName[name])
		}
	}
	var others []string
	silent := make(map[concern.Kind][]string)
	byProblem := make(map[string][]string)
	own, _ := e.own()
	for _, a := range e.Answers {
		switch {
		case a.Error != "":
			kind := whySilent(own, e.Answers, a.Addr)
			silent[kind] = append(silent[kind], a.Addr)
		case own.RTTs != nil && a.Digest != own.Digest:
			others = append(others, a.Addr)
		}
		for _, kind := range a.Problems {
			if !e.isSelf(a.Addr) {
				byProblem[kind] = append(byProblem[kind], a.Addr)
			}
		}
	}
	add(concern.BeyondCut, "reached by other members, but not by this agent", silent[concern.BeyondCut])
	add(concern.NoSurvey, "no answer to the survey", silent[concern.NoSurvey])
	add(concern.SurveyIgnored, "no answer to the survey, only to a ping", silent[concern.SurveyIgnored])
	add(concern.ListsDiffer, "a different list of active members", others)
	for _, kind := range slices.Sorted(maps.Keys(byProblem)) {
		add(concern.OfProblem(kind).WithRemedy("run 'selkie doctor' or 'selkie info' there for the cause"), fmt.Sprintf("the problem %q", kind), byProblem[kind])
	}
	return access.OrFine(found, "%s alive", cli.CountOf(len(byState[selkie.Alive]), "member is", "members are"))
}

// whySilent judges a member that has not answered the survey by the pings of those that have.
func whySilent(own Answer, all []Answer, addr string) concern.Kind {
	reaches := func(from Answer) bool {
		rtt, hasTried := from.RTTs[addr]
		return hasTried && rtt >= 0
	}
	_, hasTried := own.RTTs[addr]
	switch {
	case reaches(own):
		return concern.SurveyIgnored
	case hasTried && slices.ContainsFunc(all, reaches):
		return concern.BeyondCut
	}
	return concern.NoSurvey
}

// livingByName returns the addresses of the named members that have answered the survey. A member
// that has moved may still be listed as alive at its old address, but does not answer there.
func (e *Evidence) livingByName() map[string][]string {
	hasAnswered := make(map[string]bool)
	for _, a := range e.surveys() {
		hasAnswered[a.Addr] = true
	}
	byName := make(map[string][]string)
	for _, m := range e.Members {
		if at := m.Addr().String(); m.Name() != "" && hasAnswered[at] {
			byName[m.Name()] = append(byName[m.Name()], at)
		}
	}
	return byName
}

// own returns the answer of the agent itself.
func (e *Evidence) own() (Answer, bool) {
	for _, a := range e.surveys() {
		if e.isSelf(a.Addr) {
			return a, true
		}
	}
	return Answer{}, false
}

// lonely returns why members cannot be compared, or nothing.
func (e *Evidence) lonely() []Finding {
	switch {
	case e.IsFoca:
		return skipped("members of foca cannot be asked")
	case len(e.Members) > 1 && !slices.ContainsFunc(e.Members, func(m selkie.Member) bool { return !m.Self && m.State != selkie.Left }):
		return fine("all other members have left")
	case len(e.surveys()) < 2:
		return skipped("no other member has answered")
	}
	return nil
}

func clocks(e *Evidence) (found []Finding) {
	if why := e.lonely(); why != nil {
		return why
	}
	own, ok := e.own()
	if !ok {
		return skipped("the agent itself has not answered")
	}
	var off []string
	level := Warning
	for _, a := range e.surveys() {
		// Each read its clock when the question arrived, which was at most this long after it was
		// sent.
		ahead, margin := a.Clock.Sub(own.Clock), max(a.Elapsed-a.Took, own.Elapsed-own.Took, 0)
		if how := explain.Offset(ahead, margin); how != explain.Offset(0, 0) {
			off = append(off, e.called(a.Addr)+" is "+how)
			if ahead.Abs() > replica.MaxAhead {
				level = Failure
			}
		}
	}
	if len(off) == 0 {
		return fine("they agree within a second")
	}
	remedy := "synchronise the clocks, for example with NTP: they decide which of two concurrent writes wins"
	if len(off) > 1 && len(off) == len(e.surveys())-1 {
		remedy = "all differ, so begin with this machine: " + remedy
	}
	slices.Sort(off)
	return []Finding{{Level: level, Text: "against this agent, " + cli.ListSome(off, strings.Clone), Remedy: remedy}}
}

// unknownVersion is that of a program which takes selkie from a directory.
const unknownVersion = "(devel)"

func versions(e *Evidence) []Finding {
	if e.IsFoca {
		return e.lonely()
	}
	byVersion := make(map[string][]string)
	for _, m := range e.Members {
		if at := m.Addr().String(); m.State.Active() && e.Versions[at] != "" {
			byVersion[e.Versions[at]] = append(byVersion[e.Versions[at]], at)
		}
	}
	if len(byVersion) == 2 && byVersion[unknownVersion] != nil {
		return fine("all whose release is known run the same one")
	}
	if len(byVersion) <= 1 {
		return fine("all that answered run %s", e.Self.Version)
	}
	var groups []string
	for _, version := range slices.Sorted(maps.Keys(byVersion)) {
		groups = append(groups, version+" at "+e.list(byVersion[version]))
	}
	return []Finding{{Level: Warning, Text: strings.Join(groups, "; "), Remedy: "finish the upgrade: some promises hold only between upgraded members"}}
}
