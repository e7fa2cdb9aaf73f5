package describe

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
)

// Services returns the offers of the active members, sorted by name and address. The usable ones are those of
// [selkie.Node.Endpoints].
func Services(members iter.Seq[selkie.Member]) []client.Service {
	all := []client.Service{}
	for m := range members {
		if !m.State.Active() {
			continue
		}
		for s := range m.Services() {
			ref, reason := Ref(m), Unusable(m, s)
			all = append(all, client.Service{Name: s.Name, Addr: s.Addr, Member: ref.Name, MemberAddr: m.Addr(), Usable: reason == "", Reason: reason})
		}
	}
	slices.SortStableFunc(all, func(a, b client.Service) int { return cmp.Or(strings.Compare(a.Name, b.Name), a.Addr.Compare(b.Addr)) })
	return all
}

// Unusable returns why a service of an active member can take no work, or nothing if it can. It is not escaped.
func Unusable(m selkie.Member, s selkie.Service) string {
	switch drain := Drain(m); {
	case m.Gone():
		return "its process is gone"
	case drain != "" && s.Failure != "":
		return s.Failure + "; " + drain
	default:
		return cmp.Or(s.Failure, drain)
	}
}

// Drain returns "drained" and the reason, or nothing if a member is not drained. It is not escaped.
func Drain(m selkie.Member) string {
	switch reason, isDrained := m.Drained(); {
	case !isDrained:
		return ""
	case reason == "":
		return "drained"
	default:
		return "drained: " + reason
	}
}
