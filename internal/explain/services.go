package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/concern"
)

// An Offer is a service of a member that is active or down.
type Offer struct {
	Name     string `json:"name"`
	Addr     string `json:"addr"`
	Fails    bool   `json:"fails,omitempty"`    // The member itself reports a failure.
	Drained  bool   `json:"drained,omitempty"`  // The service or its whole member is drained.
	Kept     bool   `json:"kept,omitempty"`     // The offer stays in answers: its agent restarts or is silent, or we may be cut off.
	Avoided  bool   `json:"avoided,omitempty"`  // The offer is healthy, but this agent sends no calls to it.
	Silent   bool   `json:"silent,omitempty"`   // The offer gets calls although its member does not answer pings.
	Unusable string `json:"unusable,omitempty"` // Unusable says why the offer takes no work, even if it does not fail.

	Down    bool `json:"-"` // The member is down.
	Expired bool `json:"-"` // The offer was registered, and its TTL has ended.
	// Expected says that the offer's failure is a normal state: a drain, a standby or a first
	// check.
	Expected bool `json:"-"`
	// Labelled has each LABEL.NAME that selects the offer, separated by spaces to keep offers
	// comparable.
	Labelled string `json:"-"`
	// OnlyFor has those of Labelled whose callers get the offer although a lease keeps it from the
	// callers of the whole service.
	OnlyFor string `json:"-"`
	// Withheld has the labels of an offer that waits for its lease, in the form of Labelled. It has
	// no zone, because a zone with only standbys is normal.
	Withheld string   `json:"-"`
	Handover Handover `json:"-"`
	// Superseded says that the offer is healthy, but that its service has had a higher token.
	Superseded bool `json:"-"`
}

// A Tally counts the offers of one service. The health, the timeline and 'selkie doctor' all judge
// a service by it.
type Tally struct{ offered, serving, drained, failing, unreachable, down, expired, superseded int }

// Add counts an offer n times. A negative n subtracts it.
func (t *Tally) Add(o Offer, n int) {
	t.offered += n
	if o.Unusable == "" || o.Kept {
		t.serving += n
	}
	if o.Superseded {
		t.superseded += n
	}
	switch {
	case o.Drained:
		t.drained += n
	case o.Expired:
		t.expired += n
	case o.Fails:
		t.failing += n
	case o.Avoided || o.Silent:
		t.unreachable += n
	case o.Down:
		t.down += n
	}
}

// isOut reports an unplanned outage: no instance is serving, and not all of them are drained.
func (t *Tally) isOut() bool { return t.serving == 0 && t.offered > t.drained }

// Kind returns what is wrong with the service, or zero. An agent that does not know its cluster
// declares no outage.
func (t *Tally) Kind(knowsCluster bool) concern.Kind {
	switch isOut := t.isOut() && knowsCluster; {
	case isOut && t.expired+t.drained == t.offered:
		return concern.ServiceExpired
	case isOut && t.down+t.drained == t.offered:
		return concern.ServiceDown
	case isOut && t.superseded > 0:
		return concern.ServiceSuperseded
	case isOut:
		return concern.ServiceOut
	case t.failing+t.expired > 0:
		return concern.ServiceFailing
	case t.unreachable > 0:
		return concern.ServiceUnreachable
	case t.down > 0:
		return concern.MembersDown
	case t.drained > 0:
		return concern.ServiceDrained
	}
	return concern.Kind{}
}

// A Service says how many endpoints of a service are usable, and why the others are not.
type Service struct {
	Share
	Kept int `json:"kept,omitempty"` // This many endpoints are not usable, but stay in answers.

	tally       Tally
	labels      LabelTally
	handover    Handover
	reasons     map[string][]string // reasons maps each reason for an unusable endpoint to the names of the members.
	onDrained   int                 // This many healthy endpoints are on drained members, which the list of drains names.
	failing     []string            // These members are not drained, and their endpoints fail.
	unreachable []string            // The endpoints of these members are avoided or silent.
}

func (s *Service) add(m Member, o Offer) {
	s.Of++
	s.tally.Add(o, 1)
	s.labels.Add(o)
	s.handover = max(s.handover, o.Handover)
	if o.Kept {
		s.Kept++
	}
	if o.Fails && !o.Drained {
		s.failing = append(s.failing, m.Name)
	}
	if o.Avoided || o.Silent {
		s.unreachable = append(s.unreachable, m.Name)
	}
	switch o.Unusable {
	case "":
		s.Have++
	case m.Drained:
		s.onDrained++
	default:
		reason := strings.TrimSuffix(o.Unusable, "; "+m.Drained)
		s.reasons[reason] = append(s.reasons[reason], m.Name)
	}
}

// These constants limit the size of an overview.
const (
	maxServices = 200
	maxOffers   = 32 // The limit applies to each member.
	maxReasons  = 3  // The limit applies to each service.
	maxDrains   = 10
)

// services counts the usable offers of each service, and says why the others are unusable. The
// worst hit services come first.
func (s *Scene) services() []Service {
	byName := make(map[string]*Service)
	for _, m := range s.members {
		if m.MovedTo != "" {
			continue // The member is counted at its new address.
		}
		for _, o := range m.Services {
			if byName[o.Name] == nil {
				byName[o.Name] = &Service{Share: Share{Name: o.Name}, reasons: make(map[string][]string)}
			}
			byName[o.Name].add(m, o)
		}
	}
	all := []Service{}
	for _, service := range byName {
		service.Text = listReasons(service.reasons, service.onDrained)
		all = append(all, *service)
	}
	slices.SortFunc(all, func(a, b Service) int { return cmp.Or(a.Have*b.Of-b.Have*a.Of, strings.Compare(a.Name, b.Name)) })
	return all
}

// listReasons returns the most common reasons, with the names of the members that have them.
func listReasons(names map[string][]string, onDrained int) string {
	reasons := slices.Sorted(maps.Keys(names))
	slices.SortStableFunc(reasons, func(a, b string) int { return len(names[b]) - len(names[a]) })
	var parts []string
	for _, reason := range reasons[:min(len(reasons), maxReasons)] {
		parts = append(parts, fmt.Sprintf("%s (%s)", list(names[reason]), reason))
	}
	if more := len(reasons) - maxReasons; more > 0 {
		parts = append(parts, count(more, "other reason"))
	}
	if onDrained > 0 {
		parts = append(parts, number(onDrained)+" drained")
	}
	return strings.Join(parts, " · ")
}

// serviceConcerns returns an outage for the services whose callers get no endpoint, and a warning
// for those that are drained or have failing or unreachable endpoints. An agent that has not joined
// knows too little to declare an outage.
//
// A label without an endpoint is only a warning, because it may be an idle colour or a canary.
func serviceConcerns(services []Service, isUninformed bool) (concerns []concern.Concern) {
	var out, weakened, drained, unreachable, unreachableOn, lostLabels []string
	var outage, weakness concern.Concern
	var outHandovers, drainedHandovers []Handover
	for _, s := range services {
		switch kind := s.tally.Kind(!isUninformed); {
		case kind.Level == concern.Outage:
			out = append(out, s.Name)
			outHandovers = append(outHandovers, s.handover)
			outage = brief(advised(kind, s.handover), NoEndpoint([]string{s.Name})).With(fmt.Sprintf("No endpoint of %s is usable: %s.", s.Name, s.Text))
			if kind == concern.ServiceExpired {
				outage.Text += " " + sentence(kind.Remedy)
			}
		case s.tally.drained == s.Of:
			drained = append(drained, s.Name)
			drainedHandovers = append(drainedHandovers, s.handover)
		case kind == concern.ServiceFailing:
			weakened = append(weakened, s.Name)
			weakness = brief(kind, s.Name+" is failing on "+list(s.failing))
		}
		lostLabels = append(lostLabels, s.labels.Lost(!isUninformed)...)
		if len(s.unreachable) > 0 && s.tally.serving > 0 {
			unreachable = append(unreachable, s.Name)
			unreachableOn = append(unreachableOn, s.unreachable...)
		}
	}
	if len(out) == 1 {
		concerns = append(concerns, outage)
	} else if len(out) > 1 {
		concerns = append(concerns, brief(advised(concern.ServiceOut, outHandovers...), NoEndpoint(out)))
	}
	if len(drained) > 0 {
		concerns = append(concerns, brief(advised(concern.ServiceDrained, drainedHandovers...), are(drained, "drained everywhere")))
	}
	if len(weakened) > 1 {
		weakness = brief(concern.ServiceFailing, list(weakened)+" have failing endpoints")
	}
	switch {
	case len(weakened) > 0 && len(lostLabels) > 0:
		concerns = append(concerns, brief(concern.ServiceFailing, weakness.Headline+"; "+NoEndpoint(lostLabels)))
	case len(weakened) > 0:
		concerns = append(concerns, weakness)
	case len(lostLabels) > 0:
		concerns = append(concerns, brief(concern.LabelLost, NoEndpoint(lostLabels)))
	}
	if len(unreachable) > 0 {
		slices.Sort(unreachableOn)
		concerns = append(concerns, brief(concern.ServiceUnreachable, "This agent cannot reach "+list(unreachable)+" on "+list(slices.Compact(unreachableOn))))
	}
	return concerns
}

func (s *Scene) drained() []Member {
	return slices.DeleteFunc(slices.Clone(s.members), func(m Member) bool { return m.Drained == "" })
}

// drains returns a sentence for each of up to maxDrains drained members, and one that counts the
// rest.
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

// shownMembers returns a copy of the members, each with at most maxOffers service instances.
func (s *Scene) shownMembers() []Member {
	all := slices.Clone(s.members)
	for i, m := range all {
		all[i].Services = m.Services[:min(len(m.Services), maxOffers)]
	}
	return all
}
