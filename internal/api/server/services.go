package server

import (
	"bytes"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/swim"
)

// A Drainer drains and resumes the member of a server. Any goroutine may call it.
type Drainer interface {
	// Drain reports whether the drain will survive a restart.
	Drain(reason string) (isSaved bool, err error)
	Resume() error
}

// nodeDrainer is the Drainer of a program that embeds a node. It saves nothing.
type nodeDrainer struct{ *selkie.Node }

// Drain implements [Drainer].
func (d nodeDrainer) Drain(reason string) (bool, error) { return false, d.Node.Drain(reason) }

// getServices answers with the offers of one service, or of all.
func (s *Server) getServices(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	all, err := isOn(r.URL.Query(), "all")
	if err == nil && name != "" {
		err = servicetag.CheckName(name)
	}
	if err != nil {
		refuseInvalid(w, err)
		return
	}
	var meant []selkie.Service
	if s.cfg.Services != nil {
		meant = s.cfg.Services()
	}
	report := insight.Of(s.node) // first, so that the members are at least as recent
	members := slices.Collect(s.node.Members())
	offers := slices.DeleteFunc(describe.Services(slices.Values(members), meant), func(o client.Service) bool { return name != "" && o.Name != name })
	unknown, self := report.Uninformed, s.node.Self().Addr()
	if unknown == nil && (name == "" || !slices.ContainsFunc(offers, func(o client.Service) bool { return o.MemberAddr == self })) {
		unknown = report.Unjoined
	}
	if unknown != nil {
		Refuse(w, http.StatusServiceUnavailable, "this member does not know the services of the cluster: "+strings.TrimPrefix(unknown.Error(), "selkie: "))
		return
	}
	markStale(offers, catalog.SilentOf(members).Stale(report))
	Answer(w, slices.DeleteFunc(offers, func(o client.Service) bool { return !all && !o.Usable && !o.Stale }))
}

func markStale(offers []client.Service, stale []catalog.Offer) {
	type key struct {
		service      string
		addr, member netip.AddrPort
	}
	isStale := make(map[key]bool, len(stale))
	for _, o := range stale {
		isStale[key{o.Name, o.Addr, o.Member.Addr()}] = true
	}
	for i, o := range offers {
		offers[i].Stale = o.Stale || isStale[key{o.Name, o.Addr, o.MemberAddr}]
	}
}

func (s *Server) postDrain(w http.ResponseWriter, r *http.Request) {
	var req api.DrainRequest
	if !readOptionalBody(w, r, &req) {
		return
	}
	isSaved, err := s.cfg.Drainer.Drain(req.Reason)
	if err != nil {
		Reply(w, nil, conflictIfLeft(err))
		return
	}
	answer, err := api.Merge(s.node.Self(), api.Drained{Saved: isSaved})
	Reply(w, answer, err)
}

func (s *Server) postResume(w http.ResponseWriter, r *http.Request) {
	if readOptionalBody(w, r, new(api.ResumeRequest)) {
		err := s.cfg.Drainer.Resume()
		Reply(w, s.node.Self(), conflictIfLeft(err))
	}
}

func conflictIfLeft(err error) error {
	if errors.Is(err, swim.ErrLeft) {
		return Conflict(errors.New("this member has left the cluster"))
	}
	return err
}

// readOptionalBody is [ReadBody] for a small request that is complete without any field.
func readOptionalBody(w http.ResponseWriter, r *http.Request, req any) bool {
	return accept(w, r, 64<<10, func(body []byte, parameters []string) error {
		if len(bytes.TrimSpace(body)) == 0 {
			body = []byte("{}")
		}
		return api.Decode(body, parameters, req)
	})
}
