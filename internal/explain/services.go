package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// An Offer is a service of a member that is active or down.
type Offer struct {
	Name     string `json:"name"`
	Addr     string `json:"addr"`
	Fails    bool   `json:"fails,omitempty"`    // by its own report
	Drained  bool   `json:"drained,omitempty"`  // by itself or with its member
	Kept     bool   `json:"kept,omitempty"`     // it stays in answers, because its agent restarts, this one may be cut off, or it is silent
	Avoided  bool   `json:"avoided,omitempty"`  // it is healthy, but this agent sends no calls to it
	Silent   bool   `json:"silent,omitempty"`   // it gets calls although its member does not answer pings
	Unusable string `json:"unusable,omitempty"` // why it takes no work, also if it does not fail
}

func (o Offer) isServing() bool { return o.Unusable == "" || o.Kept }

// A Service says how many endpoints of a service are usable, and why the others are not.
type Service struct {
	Share
	Kept int `json:"kept,omitempty"` // endpoints that are not usable, but stay in answers

	planned     int      // endpoints that are drained
	failing     []string // the members that are not drained, and whose endpoints fail
	unreachable []string // the members whose endpoints are avoided or silent
}

// Limits of an overview.
const (
	maxServices = 200
	maxOffers   = 32 // of one member
	maxReasons  = 3  // of one service
	maxDrains   = 10
)

// services returns how many offers of each service are usable, and why the others are not. The services that lack
// the greatest part are first.
func (s *Scene) services() []Service {
	offered, drained, reasons := make(map[string]int), make(map[string]int), make(map[string]map[string][]string)
	kept, failing := make(map[string]int), make(map[string][]string)
	unreachable, planned := make(map[string][]string), make(map[string]int)
	for _, m := range s.members {
		if m.MovedTo != "" {
			continue // it is counted at its new address
		}
		for _, o := range m.Services {
			if offered[o.Name]++; reasons[o.Name] == nil {
				reasons[o.Name] = make(map[string][]string)
			}
			if o.Drained {
				planned[o.Name]++
			}
			if o.Kept {
				kept[o.Name]++
			}
			if o.Fails && m.Drained == "" {
				failing[o.Name] = append(failing[o.Name], m.Name)
			}
			if o.Avoided || o.Silent {
				unreachable[o.Name] = append(unreachable[o.Name], m.Name)
			}
			reason := o.Unusable
			if m.Drained != "" { // the list of drains has the member and its reason
				if reason = strings.TrimSuffix(strings.TrimSuffix(reason, m.Drained), "; "); reason == "" {
					drained[o.Name]++
					continue
				}
			}
			reasons[o.Name][reason] = append(reasons[o.Name][reason], m.Name)
		}
	}
	all := []Service{}
	for name, count := range offered {
		usable := len(reasons[name][""])
		delete(reasons[name], "")
		text := listReasons(reasons[name])
		if drained[name] > 0 {
			text = strings.TrimPrefix(text+" · "+number(drained[name])+" drained", " · ")
		}
		all = append(all, Service{Share{name, usable, count, text}, kept[name], planned[name], failing[name], unreachable[name]})
	}
	slices.SortFunc(all, func(a, b Service) int { return cmp.Or(a.Have*b.Of-b.Have*a.Of, strings.Compare(a.Name, b.Name)) })
	return all
}

// listReasons returns the most common reasons, with the names of the members that have them.
func listReasons(names map[string][]string) string {
	reasons := slices.Sorted(maps.Keys(names))
	slices.SortStableFunc(reasons, func(a, b string) int { return len(names[b]) - len(names[a]) })
	var parts []string
	for _, reason := range reasons[:min(len(reasons), maxReasons)] {
		parts = append(parts, fmt.Sprintf("%s (%s)", list(names[reason]), reason))
	}
	if more := len(reasons) - maxReasons; more > 0 {
		parts = append(parts, count(more, "other reason"))
	}
	return strings.Join(parts, " · ")
}

// serviceConcerns returns an outage for the services whose callers get no endpoint, and a warning for those that are
// drained or have failing or unreachable ones. An agent that has not joined knows too little to declare an outage.
func serviceConcerns(services []Service, isUninformed bool) (concerns []Concern) {
	var out, weakened, drained []string
	var lastOut, lastWeakened Service
	for _, service := range services {
		switch {
		case service.planned == service.Of:
			drained = append(drained, service.Name)
		case service.Have+service.Kept == 0 && !isUninformed:
			out, lastOut = append(out, service.Name), service
		case len(service.failing) > 0:
			weakened, lastWeakened = append(weakened, service.Name), service
		}
	}
	if len(out) == 1 {
		text := fmt.Sprintf("No endpoint of %s is usable: %s.", lastOut.Name, lastOut.Text)
		concerns = append(concerns, Concern{AreaServices, Outage, lastOut.Name + " has no usable endpoint", text})
	} else if len(out) > 1 {
		concerns = append(concerns, brief(AreaServices, Outage, list(out)+" have no usable endpoint"))
	}
	if len(drained) > 0 {
		concerns = append(concerns, brief(AreaServices, Warning, are(drained, "drained everywhere")))
	}
	if len(weakened) == 1 {
		concerns = append(concerns, brief(AreaServices, Warning, lastWeakened.Name+" is failing on "+list(lastWeakened.failing)))
	} else if len(weakened) > 1 {
		concerns = append(concerns, brief(AreaServices, Warning, list(weakened)+" have failing endpoints"))
	}
	return append(concerns, reachConcerns(services)...)
}

// reachConcerns returns one warning for all endpoints that this agent avoids or cannot reach.
func reachConcerns(services []Service) []Concern {
	var names, members []string
	for _, service := range services {
		if len(service.unreachable) > 0 && service.Have+service.Kept > 0 {
			names = append(names, service.Name)
			members = append(members, service.unreachable...)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(members)
	return []Concern{brief(AreaServices, Warning, "This agent cannot reach "+list(names)+" on "+list(slices.Compact(members)))}
}

func (s *Scene) drained() []Member {
	return slices.DeleteFunc(slices.Clone(s.members), func(m Member) bool { return m.Drained == "" })
}

// drains returns a sentence for each of the first drained members.
func (s *Scene) drains() []string {
	drained, all := s.drained(), []string{}
	for _, m := range drained[:min(len(drained), maxDrains)] {
		all = append(all, m.Name+" is "+m.Drained)
	}
	if more := len(drained) - maxDrains; more > 0 {
		all = append(all, count(more, "other member")+plural(more, " is", " are")+" drained")
	}
	return all
}

// shownMembers returns the members with their first offers.
func (s *Scene) shownMembers() []Member {
	all := slices.Clone(s.members)
	for i, m := range all {
		all[i].Services = m.Services[:min(len(m.Services), maxOffers)]
	}
	return all
}
