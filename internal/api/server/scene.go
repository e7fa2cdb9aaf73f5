package server

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// This file gathers what package explain needs to know about a node.

// A quoter makes a name or a tag of a member short and printable.
type quoter func(string) string

// quoterFor returns a quoter for terminal output, or for plain text if the request has text=plain,
// as the web UI's do.
func quoterFor(r *http.Request) quoter {
	if r.URL.Query().Get("text") == "plain" {
		return escape.Plain
	}
	return escape.Name
}

// scene returns a snapshot of the cluster and its history, with the members' services but not their
// tags and versions.
func (s *Server) scene(quote quoter) *explain.Scene {
	return s.sceneOf(s.inventory(), quote, false)
}

// fullScene is scene with the tags and versions.
func (s *Server) fullScene(quote quoter) *explain.Scene {
	return s.sceneOf(s.inventory(), quote, true)
}

func (s *Server) sceneOf(inv *inventory, quote quoter, isFull bool) *explain.Scene {
	offers := make(map[netip.AddrPort][]client.Service)
	for _, o := range describe.WithoutReplaced(slices.Clone(inv.offers)) {
		offers[o.MemberAddr] = append(offers[o.MemberAddr], o)
	}
	members := make([]explain.Member, len(inv.members))
	for i, m := range inv.members {
		members[i] = withOffers(m, offers[m.Addr()])
		members[i].Name = quote(describe.Ref(m).Name)
		if isFull {
			members[i].Tags = shortTags(m, quote)
			members[i].Version = s.versions.of(m)
		}
	}
	scene := s.events.History.Scene(time.Now(), members)
	scene.Activity = &s.events.activity
	for _, at := range s.insight.Contact().Refused {
		scene.Refused = append(scene.Refused, at.String())
	}
	return scene
}

func withOffers(m selkie.Member, offers []client.Service) explain.Member {
	shown := describe.Explained(m)
	if m.State.Active() {
		shown.Drained = escape.Visible(describe.Drain(m))
	}
	zone := describe.Zone(m)
	shown.Services = slices.Grow(shown.Services, len(offers))
	for _, o := range offers {
		offer := describe.Offer(m, zone, o)
		if offer.Down {
			offer.Unusable = "down"
		}
		shown.Services = append(shown.Services, offer)
	}
	return shown
}

// maxShownTags is how many tags of a member the web UI gets.
const maxShownTags = 32

// shortTags returns a member's first tags, without the tags of services and drains, which the web
// UI shows separately.
func shortTags(m selkie.Member, quote quoter) map[string]string {
	tags := make(map[string]string)
	for key, value := range m.Tags() {
		if servicetag.IsReserved(key) {
			continue
		}
		tags[quote(key)] = quote(value)
		if len(tags) == maxShownTags {
			break
		}
	}
	return tags
}

// wholeTags returns the keys and values of a member's tags in full, or nil if [shortTags] leaves
// nothing of them out.
func wholeTags(m selkie.Member) [][2]string {
	var tags [][2]string
	isCut := false
	for key, value := range m.Tags() {
		if servicetag.IsReserved(key) {
			continue
		}
		tags = append(tags, [2]string{escape.Visible(key), escape.Visible(value)})
		isCut = isCut || max(len(key), len(value)) > escape.MaxShort
	}
	if !isCut && len(tags) <= maxShownTags {
		return nil
	}
	return tags
}

// agent returns the status of the node and of its program, without the leases.
func (s *Server) agent(quote quoter) explain.Agent {
	p := s.node.Stats().Protocol
	a := explain.Agent{
		Cluster: s.node.Cluster(), Started: s.started, Health: p.Health, IsUninformed: s.node.KnowsCluster() != nil,
		Probes: p.Probes, ProbesFailed: p.ProbesFailed, Pauses: p.Pauses, Refutations: p.Refutations, Renewals: p.Renewals,
	}
	if err := s.node.Ready(); err != nil {
		a.NotReady = escape.Visible(strings.TrimPrefix(strings.TrimPrefix(err.Error(), "selkie: "), "not ready: "))
	}
	for _, problem := range s.problems() {
		problem.Text = escape.Visible(problem.Text)
		a.Problems = append(a.Problems, problem)
	}
	for _, w := range s.warnings() {
		a.Warnings = append(a.Warnings, concern.Problem{Kind: w.Kind, Text: escape.Visible(w.Text)})
	}
	keys := s.keys()
	announcing := make(map[selkie.ID]bool)
	for _, k := range keys {
		for _, m := range k.Accepting {
			announcing[m.ID] = true
		}
	}
	for _, k := range keys {
		a.Keys = append(a.Keys, explainedKey(k, announcing, quote))
	}
	return a
}

// explainedKey describes an encryption key. announcing holds the members whose keys are known,
// which a new member's are not.
func explainedKey(k selkie.KeyStatus, announcing map[selkie.ID]bool, quote quoter) explain.Key {
	key := explain.Key{ID: k.ID.String(), Using: len(k.Using), IsPrimary: k.Primary}
	for _, m := range k.Using {
		if announcing[m.ID] {
			key.Encrypting = append(key.Encrypting, quote(describe.Ref(m).Name))
		}
	}
	if k.Primary {
		key.Using++
	}
	if k.Held {
		key.Accepting = []string{"this agent"}
	} else {
		key.Missing = []string{"This agent"}
		key.Refusing = []string{"this agent"}
	}
	for _, m := range k.Accepting {
		key.Accepting = append(key.Accepting, quote(describe.Ref(m).Name))
	}
	for _, m := range k.Missing {
		name := quote(describe.Ref(m).Name)
		key.Missing = append(key.Missing, name)
		if announcing[m.ID] {
			key.Refusing = append(key.Refusing, name)
		}
	}
	return key
}
