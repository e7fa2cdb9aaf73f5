package nameserver

import (
	"regexp"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// memberNameForm matches the names of members that DNS can look up. Like many host names, they may
// have several labels.
var memberNameForm = regexp.MustCompile(`^[\w-]{1,63}(\.[\w-]{1,63})*$`)

// maxMemberName is the length of the longest domain name.
const maxMemberName = 253

// memberRecords returns the addresses of the members by their names in lower case. The parents of a
// name with dots have an entry too, because NXDOMAIN would tell a resolver that nothing exists
// below them (RFC 8020).
func memberRecords(members []selkie.Member) map[string]usable {
	byName := make(map[string][]selkie.Member)
	for _, m := range members {
		if name := m.Name(); len(name) <= maxMemberName && memberNameForm.MatchString(name) {
			name = strings.ToLower(name)
			byName[name] = append(byName[name], m)
		}
	}
	all := make(map[string]usable, len(byName))
	for name, namesakes := range byName {
		all[name] = addressesOf(namesakes)
		for _, parent, ok := strings.Cut(name, "."); ok; _, parent, ok = strings.Cut(parent, ".") {
			if byName[parent] == nil {
				all[parent] = usable{}
			}
		}
	}
	return all
}

// addressesOf returns the addresses for the members that have one name: those of the active ones,
// or else that of the one that started last, unless it has left for good. A name says where a
// machine is, and not whether it is healthy. Operators look it up to repair a member that is down,
// and it may be this agent that is cut off.
func addressesOf(namesakes []selkie.Member) usable {
	var at []selkie.Endpoint
	latest := namesakes[0]
	for _, m := range namesakes {
		if m.State.Active() {
			at = append(at, selkie.Endpoint{Addr: m.Addr()})
		}
		if m.ID.Generation() > latest.ID.Generation() {
			latest = m
		}
	}
	_, isRestarting := latest.Tag(servicetag.Restarting)
	if len(at) == 0 && (latest.State != selkie.Left || isRestarting) {
		at = append(at, selkie.Endpoint{Addr: latest.Addr()})
	}
	all := recordsOf(at)
	return usable{v4: all.v4, v6: all.v6}
}
