package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/describe"
	"github.com/selkie-go/selkie/internal/inspect"
)

// maxSend is the largest request with a payload of 1 MiB.
const maxSend = 1<<20/3*4 + 1<<10

// memberAt returns the member at an address.
func memberAt(node *selkie.Node, addr string) (selkie.Member, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return selkie.Member{}, withStatus(http.StatusBadRequest, "the address of the member must be IP:port")
	}
	m, ok := node.Member(at)
	if !ok {
		return m, withStatus(http.StatusNotFound, "there is no member at %s", addr)
	}
	return m, nil
}

func (s *Server) postSend(ctx context.Context, req api.SendRequest) (any, error) {
	to, err := memberAt(s.node, req.To)
	if err != nil {
		return nil, err
	}
	return struct{}{}, s.node.Send(ctx, to.ID, req.Payload)
}

func (s *Server) postBroadcast(_ context.Context, req api.BroadcastRequest) (any, error) {
	return struct{}{}, s.node.Broadcast(req.Payload)
}

// postQuery sends a query to members, and streams their answers.
func (s *Server) postQuery(w http.ResponseWriter, r *http.Request) {
	var req api.QueryRequest
	if !ReadBody(w, r, maxSend, &req) {
		return
	}
	if s.cfg.ReadOnly {
		// Nodes answer these questions themselves, so no program gets them. A survey makes all ping all.
		if !inspect.IsQuestion(req.Payload) {
			Refuse(w, http.StatusForbidden, readOnly)
			return
		}
		if !s.surveying.TryLock() {
			Refuse(w, http.StatusTooManyRequests, "another survey is running")
			return
		}
		defer s.surveying.Unlock()
	}
	s.query(w, r, req)
}

func (s *Server) query(w http.ResponseWriter, r *http.Request, req api.QueryRequest) {
	members := s.node.Members()
	if req.To != "" {
		to, err := memberAt(s.node, req.To)
		if err != nil {
			reply(w, nil, err)
			return
		}
		if !to.State.Active() {
			Refuse(w, http.StatusConflict, fmt.Sprintf("%s is %v", req.To, to.State))
			return
		}
		members = slices.Values([]selkie.Member{to})
	}
	ctx, cancel, err := limited(r.Context(), req.TimeoutSeconds)
	if err != nil {
		reply(w, nil, err)
		return
	}
	defer cancel()
	out := newStream(w, "application/jsonl")
	defer out.end()
	for response := range s.node.RequestAll(ctx, req.Payload, members) {
		err := cmp.Or(writeLine(out, describe.Response(response)), out.flush())
		if err != nil && !errors.Is(err, http.ErrNotSupported) {
			return // the client is gone
		}
	}
}

func (s *Server) postPing(ctx context.Context, req api.PingRequest) (any, error) {
	to, err := memberAt(s.node, req.To)
	if err != nil {
		return nil, err
	}
	ctx, cancel, err := limited(ctx, req.TimeoutSeconds)
	if err != nil {
		return nil, err
	}
	defer cancel()
	rtt, err := s.node.Ping(ctx, to.ID)
	if err != nil && ctx.Err() != nil {
		return nil, statusError{err, http.StatusGatewayTimeout}
	}
	return api.Pong{RTT: rtt.Round(time.Microsecond).String(), RTTSeconds: rtt.Seconds()}, err
}

func (s *Server) postForget(_ context.Context, req api.ForgetRequest) (any, error) {
	m, err := memberAt(s.node, req.Addr)
	if err != nil {
		return nil, err
	}
	if err := s.node.Forget(m.ID); err != nil {
		return nil, statusError{err, http.StatusConflict}
	}
	return struct{}{}, nil
}

func (s *Server) postJoin(ctx context.Context, req api.JoinRequest) (any, error) {
	ctx, cancel, err := limited(ctx, req.TimeoutSeconds)
	if err != nil {
		return nil, err
	}
	defer cancel()
	if err := s.node.Join(ctx, req.Seeds...); err != nil {
		return nil, statusError{err, http.StatusBadGateway}
	}
	return describe.SelfFirst(s.node.Members()), nil
}
