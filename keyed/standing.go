package keyed

import (
	"fmt"
	"slices"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/voting"
)

// This file says what the member list shows about the hosts of a table, and about its majority.

// list returns what the member list says about the table. base is the plan whose hosts it must
// include, or nil while there is none.
func (m *member) list(base *plan.Plan) *voting.List {
	list := m.marked.Load().list()
	if base != nil {
		for _, h := range base.Hosts {
			list.Hosts[h.Process] = m.describe(h)
		}
		return list
	}
	list.KnowsCluster = m.node.KnowsCluster() == nil
	list.Running = m.runningMembers()
	for listed := range m.node.Members() {
		list.HasWitness = list.HasWitness || (isRunning(listed) && listed.Mark(m.name) == witnessMark)
	}
	return list
}

// list returns what the member list says about the members that announce the table.
func (all *marks) list() *voting.List {
	list := &voting.List{Hosts: make(map[plan.Process]voting.Listed, len(all.ours))}
	for process, host := range all.ours {
		list.Hosts[process] = all.describe(host)
	}
	for _, host := range all.others {
		list.Strangers = append(list.Strangers, all.describe(host))
	}
	return list
}

// census counts the members that have opened the table in any way.
func (m *member) census() voting.Census { return m.marked.Load().list().Census() }

func (m *member) runningMembers() (ids []selkie.ID) {
	for listed := range m.node.Members() {
		if isRunning(listed) {
			ids = append(ids, listed.ID)
		}
	}
	return ids
}

// describe returns what the member list says about a member that announces the table.
func (all *marks) describe(host markedMember) voting.Listed {
	listed := voting.Listed{
		Standing: standingOf(host.Member), IsRefusing: host.Gone(), IsAnnounced: true, Name: host.Name(),
		IsLeaving: host.isLeaving, IsRetired: isSilent(host.Member) && all.retired[retiredName(host.ID)],
	}
	listed.Zone, _ = host.Tag("zone")
	_, listed.IsDrained = host.Drained()
	if listed.Standing == voting.Removed && host.isLeaving {
		listed.Standing = voting.Left
	}
	return listed
}

// standingOf returns the standing of a member that has not announced a leave. A host announces one
// before it leaves by itself, so only a removal can have ended this one.
//
// TODO: The member list has one state for both, so the removal of a host that has announced its
// leave looks like that leave. That matters once a host can leave and keep its vote.
func standingOf(listed selkie.Member) voting.Standing {
	switch {
	case listed.State == selkie.Left:
		return voting.Removed
	case listed.State.Active():
		return voting.Active
	}
	return voting.Down
}

// describe returns what the member list says about a host of a plan.
func (m *member) describe(h plan.Host) voting.Listed {
	all := m.marked.Load()
	if host, isMarked := all.ours[h.Process]; isMarked {
		listed := all.describe(host)
		if host.ID.Generation() < h.ID.Generation() && !listed.IsRunning() { // The host has returned since.
			listed.Standing = voting.Down
			listed.IsRefusing = false
		}
		return listed
	}
	occupant, isListed := m.node.Member(h.ID.Addr().AddrPort())
	announced, isHost := parseMark(occupant.Mark(m.name))
	switch {
	case !isListed || occupant.ID.Generation() < h.ID.Generation():
		return voting.Listed{}
	case isHost && announced.process != h.Process:
		return voting.Listed{Standing: voting.Replaced}
	case occupant.ID != h.ID && isRunning(occupant):
		return voting.Listed{} // The next poll shows whether it is the same process.
	}
	return voting.Listed{Standing: standingOf(occupant), IsRefusing: occupant.Gone()}
}

// seemsStopped reports whether a host has ended or refuses connections. Only tables that serve on
// all sides of a partition may rely on that.
func (m *member) seemsStopped(h plan.Host) bool {
	listed := m.describe(h)
	return listed.HasEnded() || listed.IsRefusing
}

// endedHostsOf returns the hosts of a plan, which may be nil, that have left or were removed.
func (m *member) endedHostsOf(p *plan.Plan) (ended []plan.Process) {
	for _, process := range m.marked.Load().ended {
		if h, isListed := p.Host(process); isListed && m.describe(h).HasEnded() {
			ended = append(ended, process)
		}
	}
	return ended
}

// isInMinority reports whether the member list shows that this side of a partition may not serve.
// A host that has just crashed counts as present until it is down, because it may be restarting.
func (m *member) isInMinority() bool {
	current := m.current.Load()
	if m.mode != strict || current == nil {
		return false
	}
	hosts := make(map[plan.Process]voting.Listed, len(current.Hosts)) // The list may change meanwhile.
	for _, h := range current.Hosts {
		hosts[h.Process] = m.describe(h)
	}
	isPresent := func(h plan.Host) bool { return hosts[h.Process].Standing != voting.Down }
	hasEnded := func(h plan.Host) bool { return hosts[h.Process].HasEnded() }
	return !current.ShareOf(true, isPresent, hasEnded).Wins()
}

var errMajorityIsComing = rewordedError{"this side has no majority of the table's hosts yet, but none is listed as missing: " +
	"after most hosts were removed or restarted, the table goes on by itself within half a minute", ErrNoMajority}

// noMajority returns an error that wraps [ErrNoMajority], and names the hosts that are missing.
func (m *member) noMajority() error {
	const most = 5
	addrs := m.missingHosts()
	if len(addrs) == 0 {
		return errMajorityIsComing
	}
	text := strings.Join(addrs[:min(len(addrs), most)], ", ")
	if len(addrs) > most {
		text += fmt.Sprintf(" and %d more", len(addrs)-most)
	}
	return fmt.Errorf("%w (missing: %s)", ErrNoMajority, text)
}

// missingHosts returns the addresses of the silent hosts that may still have a vote, sorted.
//
// TODO: Node.Remove refuses a host that the member list has forgotten. Only a process at its address
// then ends the wait without dropping the table.
func (m *member) missingHosts() (addrs []string) {
	all := m.marked.Load()
	for _, host := range all.ours {
		if isSilent(host.Member) && !all.retired[retiredName(host.ID)] {
			addrs = append(addrs, host.Addr().String())
		}
	}
	if current := m.current.Load(); current != nil {
		for _, h := range current.Hosts {
			if _, isListed := m.node.Member(h.ID.Addr().AddrPort()); !isListed {
				addrs = append(addrs, h.ID.Addr().String()+" (forgotten)")
			}
		}
	}
	slices.Sort(addrs)
	return addrs
}
