package main

import (
	"context"
	"iter"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/describe"
)

// queryTagged asks the members with the tags of a query. An agent of release 0.2 refuses that
// without asking anybody, and then gets a request for each member.
func queryTagged(ctx context.Context, agent *client.Client, q query) iter.Seq2[client.Response, error] {
	return func(yield func(client.Response, error) bool) {
		for r, err := range agent.QueryTagged(ctx, q.tags, q.payload, q.timeout) {
			if statusOfRefusal(err) == http.StatusBadRequest {
				queryEach(ctx, agent, q)(yield)
				return
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// queriesAtOnce leaves most of an agent's connections to its other clients.
const queriesAtOnce = 32

// queryEach chooses the members itself, and asks each by its address. All share the timeout.
func queryEach(ctx context.Context, agent *client.Client, q query) iter.Seq2[client.Response, error] {
	return func(yield func(client.Response, error) bool) {
		members, err := agent.Members(ctx)
		members = slices.DeleteFunc(members, func(m selkie.Member) bool { return !m.State.Active() || !q.filter.Matches(m.Tag) })
		if err == nil && len(members) == 0 {
			err = exit.Errorf(exit.Nothing, "no active member has these tags")
		}
		if err != nil {
			yield(client.Response{}, err)
			return
		}
		var asking sync.WaitGroup
		defer asking.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		end := time.Now().Add(q.timeout)
		waiting, responses := make(chan selkie.Member, len(members)), make(chan client.Response, len(members))
		for _, m := range members {
			waiting <- m
		}
		close(waiting)
		for range min(len(members), queriesAtOnce) {
			asking.Go(func() {
				for m := range waiting {
					responses <- queryOne(ctx, agent, describe.Ref(m), q.payload, time.Until(end))
				}
			})
		}
		for range members {
			if r := <-responses; !yield(r, ctx.Err()) {
				return
			}
		}
	}
}

// queryOne returns the response of a member. A refusal of the agent counts as the failure of that
// member.
func queryOne(ctx context.Context, agent *client.Client, m client.MemberRef, payload []byte, timeout time.Duration) client.Response {
	if timeout <= 0 {
		return client.Response{MemberRef: m, Error: "not asked: the others took all of --timeout"}
	}
	for r, err := range agent.Query(ctx, m.Addr, payload, timeout) {
		if err != nil {
			return client.Response{MemberRef: m, Error: err.Error()}
		}
		return r
	}
	return client.Response{MemberRef: m, Error: "no longer active"}
}
