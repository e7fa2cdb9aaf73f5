package main

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/describe"
)

// maxSend is the largest request with a payload of 1 MiB.
const maxSend = 1<<20/3*4 + 1<<10

func (s *server) getTags(w http.ResponseWriter, _ *http.Request) { answer(w, s.tags.tags()) }

func (s *server) postTags(_ context.Context, req api.TagsRequest) (any, error) {
	return s.tags.change(req.Set, req.Unset)
}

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

func (s *server) postSend(ctx context.Context, req api.SendRequest) (any, error) {
	to, err := memberAt(s.node, req.To)
	if err != nil {
		return nil, err
	}
	return struct{}{}, s.node.Send(ctx, to.ID, req.Payload)
}

func (s *server) postBroadcast(_ context.Context, req api.BroadcastRequest) (any, error) {
	return struct{}{}, s.node.Broadcast(req.Payload)
}

// postQuery sends a query to members, and streams their answers.
func (s *server) postQuery(w http.ResponseWriter, r *http.Request) {
	var req api.QueryRequest
	if !readBody(w, r, maxSend, &req) {
		return
	}
	members := s.node.Members()
	if req.To != "" {
		to, err := memberAt(s.node, req.To)
		if err != nil {
			reply(w, nil, err)
			return
		}
		if !to.State.Active() {
			refuse(w, http.StatusConflict, fmt.Sprintf("%s is %v", req.To, to.State))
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
	w.Header().Set("Content-Type", "application/jsonl")
	control := http.NewResponseController(w)
	for response := range s.node.RequestAll(ctx, req.Payload, members) {
		if printLine(w, describe.Response(response)) != nil || control.Flush() != nil {
			return // the client is gone
		}
	}
}

func (s *server) postPing(ctx context.Context, req api.PingRequest) (any, error) {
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

func (s *server) postReload(w http.ResponseWriter, _ *http.Request) {
	changed, err := s.reload()
	if err != nil {
		refuse(w, http.StatusUnprocessableEntity, err.Error())
		return
	}
	answer(w, changed)
}
