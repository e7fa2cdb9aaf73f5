package server

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/api/webui"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// pageRoutes returns the routes that the page uses. They change nothing, and 'selkie see' passes them on.
func (s *Server) pageRoutes() Routes {
	return Routes{
		"GET /api/v1/overview": s.getOverview,
		"GET /api/v1/why":      s.getWhy,
		"GET /api/v1/versions": s.getVersions,
		"GET /api/v1/access":   s.getAccess,
		"POST /api/v1/survey":  s.postSurvey,
	}
}

// PageProxy serves the files of the page, and hands the requests of the page to pass if they have a token.
func PageProxy(token string, pass http.HandlerFunc) http.Handler {
	mux, g := http.NewServeMux(), newGuard(Config{Token: token, MaxRequests: defaultMaxRequests})
	webui.Register(mux)
	for pattern := range new(Server).pageRoutes() {
		mux.Handle(pattern, g.admit(pass))
	}
	mux.Handle("GET /api/v1/leader", g.admit(pass))
	return mux
}

func (s *Server) scene() *explain.Scene {
	var members []explain.Member
	for m := range s.node.Members() {
		shown := describe.Explained(m)
		shown.Tags, shown.Version = shortTags(m), s.versions.of(m)
		switch {
		case m.State.Active():
			shown.Services, shown.Drained = shownOffers(m), escape.Line(describe.Drain(m))
		case m.State == selkie.Down: // its endpoints are missing, unlike those of a member that has left
			for service := range m.Services() {
				shown.Services = append(shown.Services, explain.Offer{Name: service.Name, Addr: service.Addr.String(), Unusable: "down"})
			}
		}
		members = append(members, shown)
	}
	scene := s.events.History.Scene(time.Now(), members)
	for _, p := range s.node.Problems() {
		if p.Kind == selkie.ProblemRefused {
			scene.Refused = p.Text
		}
	}
	return scene
}

func (s *Server) getOverview(w http.ResponseWriter, _ *http.Request) {
	p := s.node.Stats().Protocol
	a := explain.Agent{
		Cluster: s.node.Cluster(), Started: s.started, Health: p.Health,
		Probes: p.Probes, ProbesFailed: p.ProbesFailed, Pauses: p.Pauses, Refutations: p.Refutations, Renewals: p.Renewals,
	}
	for _, problem := range s.problems() {
		a.Problems = append(a.Problems, escape.Line(problem.Text))
	}
	for _, k := range s.keys() {
		a.Keys = append(a.Keys, explainedKey(k))
	}
	o := s.scene().Overview(a)
	o.HasLeases = s.cfg.HasLeases != nil && s.cfg.HasLeases()
	Answer(w, o)
}

func explainedKey(k selkie.KeyStatus) explain.Key {
	key := explain.Key{ID: k.ID.String(), Using: len(k.Using)}
	if k.Primary {
		key.Using++
	}
	if k.Held {
		key.Accepting = []string{"This agent"}
	} else {
		key.Missing = []string{"This agent"}
	}
	for _, m := range k.Accepting {
		key.Accepting = append(key.Accepting, escape.Short(describe.Ref(m).Name))
	}
	for _, m := range k.Missing {
		key.Missing = append(key.Missing, escape.Short(describe.Ref(m).Name))
	}
	return key
}

func (s *Server) getWhy(w http.ResponseWriter, r *http.Request) {
	member := r.URL.Query().Get("member")
	if member == "" {
		refuseInvalid(w, errors.New("member is missing"))
		return
	}
	// The history also has members that are no longer listed, so an address need not be a member's.
	switch found := api.Addressed(member, addresses(s.node)); {
	case len(found) == 1:
		member = found[0].String()
	case len(found) > 1:
		Reply(w, nil, fmt.Errorf("member: %w", ambiguous(found)))
		return
	}
	why, ok := s.scene().Why(member)
	if !ok {
		Refuse(w, http.StatusNotFound, "there is no member at "+escape.Short(member))
		return
	}
	Answer(w, why)
}

// maxShownTags is how many tags of a member the page gets.
const maxShownTags = 32

// shortTags leaves out those of services and drains, which the page shows by themselves.
func shortTags(m selkie.Member) map[string]string {
	tags := make(map[string]string)
	for key, value := range m.Tags() {
		if servicetag.IsReserved(key) {
			continue
		}
		if tags[escape.Short(key)] = escape.Short(value); len(tags) == maxShownTags {
			break
		}
	}
	return tags
}

func shownOffers(m selkie.Member) (all []explain.Offer) {
	for s := range m.Services() {
		all = append(all, explain.Offer{Name: s.Name, Addr: s.Addr.String(), Fails: s.Failure != "", Unusable: escape.Line(describe.Unusable(m, s))})
	}
	return all
}
