package resolver

import (
	"github.com/selkie-go/selkie/internal/node/ownership"
	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

// serviceNumber returns the value that is hashed with a key: a unique name, or else the address.
func serviceNumber(m *view.Member, role namesakeRole) uint64 {
	if name := m.Name(); name != "" && role == ownsByName {
		return rendezvous.HashKey(name)
	}
	return ownership.AddressNumber(m)
}

// A namesakeRole says which keys of a service a member owns if another one has the same name.
type namesakeRole uint8

const (
	ownsByName    namesakeRole = iota // The member owns keys as if its name were unique.
	ownsByAddress                     // Another owner has the same name, so the address counts.
	ownsNothing                       // A younger member with the same name has replaced this one.
)

// findNamesakes returns the roles of the members that cannot be hashed by name because another
// member shares that name.
func findNamesakes(members []*view.Member) map[*view.Member]namesakeRole {
	first, groups := make(map[string]*view.Member, len(members)), make(map[*view.Member][]*view.Member)
	for _, m := range members {
		if name := m.Name(); first[name] != nil {
			groups[first[name]] = append(groups[first[name]], m)
		} else if name != "" {
			first[name] = m
		}
	}
	roles := make(map[*view.Member]namesakeRole)
	for m, others := range groups {
		assignRoles(roles, append(others, m))
	}
	return roles
}

// assignRoles adds the roles of some members that have the same name.
func assignRoles(roles map[*view.Member]namesakeRole, group []*view.Member) {
	var youngest uint64 // the highest generation that is alive
	for _, m := range group {
		if m.State == swim.Alive {
			youngest = max(youngest, m.ID.Generation())
		}
	}
	var owners []*view.Member
	for _, m := range group {
		// A rescheduled pod can rejoin before its predecessor is declared down. The overlap must
		// not move other members' keys.
		if m.State == swim.Suspect && m.ID.Generation() < youngest {
			roles[m] = ownsNothing
		} else {
			owners = append(owners, m)
		}
	}
	if len(owners) > 1 {
		for _, m := range owners {
			roles[m] = ownsByAddress
		}
	}
}
