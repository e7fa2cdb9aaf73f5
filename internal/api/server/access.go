package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/inspect"
	"github.com/selkie-go/selkie/transport/sealed"
)

const (
	maxAccessRequest     = 4 * inspect.MaxChain
	defaultAccessSeconds = 5
	accessAtOnce         = 128 // This many members are asked at the same time.
)

// getAccess compares the encryption keys and certificates that the members accept, without testing
// a particular one.
func (s *Server) getAccess(w http.ResponseWriter, r *http.Request) {
	for range parametersOf(r) {
		refuseInvalid(w, errors.New("there are no parameters: send a question about a key or a certificate with POST"))
		return
	}
	report, err := s.postAccess(r.Context(), api.AccessRequest{})
	Reply(w, report, err)
}

// postAccess asks all members which encryption keys and certificates they accept, and compares the
// answers.
func (s *Server) postAccess(ctx context.Context, req api.AccessRequest) (any, error) {
	evidence := access.Evidence{Expected: req.Members, HasCertificate: req.RefusesCertificate != ""}
	if req.RefusesKey != "" {
		id, err := sealed.ParseKeyID(req.RefusesKey)
		if err != nil {
			return nil, WithStatus(http.StatusBadRequest, "refuses_key must be the ID of a key, or none")
		}
		evidence.Key = id.String()
	}
	question := []byte(inspect.AccessQuestion)
	if evidence.HasCertificate {
		chain, err := access.ParseChain([]byte(req.RefusesCertificate))
		if err != nil {
			return nil, WithStatus(http.StatusBadRequest, "refuses_certificate: %w", err)
		}
		for _, c := range chain {
			question = append(question, c.Raw...)
		}
	}
	if s.node.Wire().Foreign() {
		return nil, WithStatus(http.StatusNotImplemented, "the wire format of foca has neither keys nor certificates")
	}
	ctx, cancel, err := limited(ctx, cmp.Or(req.TimeoutSeconds, defaultAccessSeconds))
	if err != nil {
		return nil, err
	}
	defer cancel()
	known := s.insight.Status()
	evidence.Incomplete = whyIncomplete(known.Members.Why)
	if known.IsCutOff() {
		evidence.Incomplete = "it is cut off"
	}
	evidence.Members = s.askForAccess(ctx, s.possibleMembers(req.IgnoreLeft), question)
	if evidence.Members[0].Unknown != "" {
		return nil, WithStatus(http.StatusServiceUnavailable, "this member has not answered itself: it is leaving, or too busy")
	}
	forgotten := s.insight.Forgotten()
	evidence.Members = access.WithUnlisted(evidence.Members, func(a inspect.Absent) bool { return forgotten[a.Addr] || (a.HasLeft && req.IgnoreLeft) })
	return access.Judge(evidence), nil
}

// possibleMembers returns the members that run or may run again, this one first.
func (s *Server) possibleMembers(ignoreLeft bool) []selkie.Member {
	members := describe.SelfFirst(s.node.Members())
	moves := describe.Moves(members)
	return slices.DeleteFunc(members, func(m selkie.Member) bool {
		return !m.Self && (moves[m.Addr().String()] != "" || (ignoreLeft && m.State == selkie.Left))
	})
}

// askForAccess sends question to each of members, and returns the answers in the same order.
func (s *Server) askForAccess(ctx context.Context, members []selkie.Member, question []byte) []access.Member {
	answers := make([]access.Member, len(members))
	slots := make(chan struct{}, accessAtOnce)
	var asking sync.WaitGroup
	for i, m := range members {
		slots <- struct{}{}
		asking.Go(func() {
			defer func() { <-slots }()
			ref := describe.Ref(m)
			answer := access.Member{Name: ref.Name, Addr: ref.Addr}
			answer.Access, answer.Unknown = s.askMemberForAccess(ctx, m, question)
			answers[i] = answer
		})
	}
	asking.Wait()
	return answers
}

func (s *Server) askMemberForAccess(ctx context.Context, m selkie.Member, question []byte) (inspect.Access, access.Reason) {
	switch m.State {
	case selkie.Down:
		return inspect.Access{}, access.Down
	case selkie.Left:
		return inspect.Access{}, access.Left
	}
	var answer inspect.Access
	text, err := s.node.Request(ctx, m.ID, question)
	if err != nil || json.Unmarshal(text, &answer) != nil || !answer.IsPlausible() {
		return inspect.Access{}, access.Silent
	}
	return answer, ""
}
