package leases

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/leader"
)

func (l *leaseRoutes) getLeader(w http.ResponseWriter, r *http.Request) {
	info, err := l.askVoters(r.Context())
	if errors.Is(err, leader.ErrUnavailable) {
		err = nil
	}
	server.Reply(w, info, leaseError(err))
}

// askVoters describes the group. After an error, the holders are unknown.
func (l *leaseRoutes) askVoters(ctx context.Context) (client.Leader, error) {
	ctx, cancel := within(ctx, answerTime)
	defer cancel()
	status, err := l.group.Status(ctx)
	info := l.describeGroup(status)
	info.Founded = err == nil || l.group.Stats().Founded
	if err != nil {
		info.Holders = nil
		info.Unavailable = reasonOf(err)
	}
	return info, err
}

// Overview asks the voters for the state of the group, and returns within a few seconds.
func (s *Service) Overview(ctx context.Context) client.Leader {
	info, _ := (&leaseRoutes{group: s.group}).askVoters(ctx) // The text of an error is in info.Unavailable.
	return info
}

func (l *leaseRoutes) describeGroup(status leader.Status) client.Leader {
	info := client.Leader{Voters: []client.Voter{}, Holders: l.describeHolders(status.Holders...), GrantsIn: status.GrantsIn}
	holders := make([]leader.Holder, len(status.Tenures))
	for i, t := range status.Tenures {
		holders[i] = t.Holder
	}
	for i, holder := range l.describeAll(holders) {
		t := status.Tenures[i]
		info.Tenures = append(info.Tenures, client.Tenure{Holder: holder, From: t.From, Until: t.Until, BeganEarlier: t.BeganEarlier, Expired: t.Expired})
	}
	for _, v := range status.Voters {
		voter := client.Voter{Name: v.Name, Leader: v.Leader, Reachable: v.Reachable}
		if v.ID != (selkie.ID{}) {
			voter.Addr = v.ID.Addr().String()
		}
		info.Voters = append(info.Voters, voter)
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
	ctx, cancel := within(ctx, foundTime)
	defer cancel()
	err := l.group.Found(ctx, req.Force, voters...)
	if errors.Is(err, leader.ErrInvalid) && !req.Force && l.group.Stats().Founded { // No other list of voters would help.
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
		return selkie.ID{}, fmt.Errorf("this agent knows no active member called %s", escape.Name(name))
	case 1:
		return found[0], nil
	}
	return selkie.ID{}, fmt.Errorf("%d active members are called %s: give each voter its own --name", len(found), escape.Name(name))
}
