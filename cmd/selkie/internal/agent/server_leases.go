package agent

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/leader"
)

// How long a request waits for a majority. Each is enough for an election.
const (
	answerTime = 3 * time.Second
	foundTime  = 10 * time.Second
)

// maxLeaseRequest is the largest body of the routes in this file.
const maxLeaseRequest = 8 << 10

// leaseRoutes serve the leases of a group. Without a majority every request is slow, so each kind has its own share
// of the server's requests. Waiting clients therefore cannot hold up renewals, and neither can hold up other routes.
type leaseRoutes struct {
	node  *selkie.Node
	group *leader.Group

	waits, changes, inquiries quota
}

// routes returns the routes for a server that serves so many requests at a time.
func (s *leaseService) routes(node *selkie.Node, maxRequests int) server.Routes {
	l := &leaseRoutes{
		node: node, group: s.group,
		waits:     newQuota(maxRequests/4, "requests that wait for a lease"),
		changes:   newQuota(maxRequests/8, "requests that renew, acquire or release a lease"),
		inquiries: newQuota(maxRequests/16, "requests about the voters"),
	}
	routes := server.Routes{
		"GET /api/v1/leader":              l.getLeader,
		"POST /api/v1/leader/found":       server.WithBody(maxLeaseRequest, l.postFound),
		"POST /api/v1/leases/{name...}":   withLeaseName(l.postLease),
		"DELETE /api/v1/leases/{name...}": withLeaseName(l.deleteLease),
	}
	if s.group == nil {
		for pattern := range routes {
			routes[pattern] = func(w http.ResponseWriter, _ *http.Request) {
				server.Refuse(w, http.StatusNotImplemented, "packets of foca have no place for leases")
			}
		}
	}
	return routes
}

func withLeaseName[T any](handle func(ctx context.Context, name string, req T) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		server.WithBody(maxLeaseRequest, func(ctx context.Context, req T) (any, error) {
			return handle(ctx, r.PathValue("name"), req)
		})(w, r)
	}
}

func (l *leaseRoutes) getLeader(w http.ResponseWriter, r *http.Request) {
	var status leader.Status
	err := l.inquiries.run(r.Context(), answerTime, func(ctx context.Context) (err error) {
		status, err = l.group.Status(ctx)
		return err
	})
	info := describeGroup(status)
	info.Founded = err == nil || l.group.Stats().Founded
	if errors.Is(err, leader.ErrUnavailable) {
		info.Holders, info.Unavailable, err = nil, reasonOf(err), nil
	}
	server.Reply(w, info, leaseError(err))
}

func describeGroup(status leader.Status) client.Leader {
	info := client.Leader{Voters: []client.Voter{}, Holders: []client.Holder{}, GrantsIn: status.GrantsIn}
	for _, v := range status.Voters {
		voter := client.Voter{Name: v.Name, Leader: v.Leader, Reachable: v.Reachable}
		if v.ID != (selkie.ID{}) {
			voter.Addr = v.ID.Addr().String()
		}
		info.Voters = append(info.Voters, voter)
	}
	for _, h := range status.Holders {
		info.Holders = append(info.Holders, client.Holder{Lease: h.Lease, Name: h.Name, Member: h.Member, Token: h.Token})
	}
	return info
}

func (l *leaseRoutes) postFound(ctx context.Context, req api.FoundRequest) (any, error) {
	voters := make([]selkie.ID, len(req.Voters))
	for i, name := range req.Voters {
		var err error
		if voters[i], err = activeMember(l.node, name); err != nil {
			return nil, server.Conflict(err)
		}
	}
	err := l.inquiries.run(ctx, foundTime, func(ctx context.Context) error { return l.group.Found(ctx, req.Force, voters...) })
	if errors.Is(err, leader.ErrInvalid) && !req.Force && l.group.Stats().Founded { // no other list would help
		return nil, server.WithStatus(http.StatusConflict, "%s", reasonOf(err))
	}
	return struct{}{}, leaseError(err)
}

// activeMember returns the only active member with a name or an address.
func activeMember(node *selkie.Node, name string) (selkie.ID, error) {
	var found []selkie.ID
	for m := range node.Members() {
		if ref := describe.Ref(m); m.State.Active() && (ref.Name == name || ref.Addr == name) {
			found = append(found, m.ID)
		}
	}
	switch len(found) {
	case 0:
		return selkie.ID{}, fmt.Errorf("this agent knows no active member called %s", escape.Short(name))
	case 1:
		return found[0], nil
	}
	return selkie.ID{}, fmt.Errorf("%d active members are called %s: give each voter its own --name", len(found), escape.Short(name))
}

func (l *leaseRoutes) postLease(ctx context.Context, name string, req api.AcquireRequest) (any, error) {
	share, limit, acquire := l.changes, answerTime, l.group.TryAcquire
	if req.Wait {
		share, limit, acquire = l.waits, time.Duration(req.TimeoutSeconds*float64(time.Second)), l.group.Acquire
	}
	var grant leader.Grant
	err := share.run(ctx, limit, func(ctx context.Context) (err error) {
		grant, err = acquire(ctx, name, req.Holder)
		return err
	})
	return api.Granted{Token: grant.Token, ValidSeconds: grant.ValidFor.Seconds()}, leaseError(err)
}

func (l *leaseRoutes) deleteLease(ctx context.Context, name string, req api.ReleaseRequest) (any, error) {
	err := l.changes.run(ctx, answerTime, func(ctx context.Context) error { return l.group.Release(ctx, name, req.Holder) })
	return struct{}{}, leaseError(err)
}

// leaseError gives an error of the group its HTTP status.
func leaseError(err error) error {
	status := http.StatusBadGateway
	switch {
	case err == nil:
		return nil
	case errors.Is(err, selkie.ErrClosed):
		return server.WithStatus(http.StatusServiceUnavailable, "the agent is shutting down")
	case errors.Is(err, leader.ErrInvalid):
		status = http.StatusBadRequest
	case errors.Is(err, leader.ErrHeld):
		status = http.StatusConflict
	case errors.Is(err, leader.ErrUnavailable):
		status = http.StatusServiceUnavailable
	case errors.Is(err, selkie.ErrFull), errors.Is(err, errBusy):
		status = http.StatusTooManyRequests
	}
	return server.WithStatus(status, "%s", reasonOf(err))
}

// reasonOf returns the text of an error of the group, without the words that only a Go programmer needs. It leaves
// out the end of the request's time, so that a client that asks again is given the same reason.
func reasonOf(err error) string {
	reason := strings.TrimPrefix(strings.TrimPrefix(err.Error(), leader.ErrInvalid.Error()+": "), "leader: ")
	reason = strings.TrimSuffix(reason, ": "+errTimeIsUp.Error())
	if strings.HasSuffix(reason, " may vote") || strings.HasSuffix(reason, " set up to vote") {
		reason += "; see --voters and --may-vote of 'selkie agent'"
	}
	return reason
}
