package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/status"
)

// A member that is not sure of its cluster gives what it has, and denies nothing. If it is about to
// know, a read waits for that instead of failing.

// copyTime is how long a listing waits for a copy of the maps. A client that gives up after ten
// seconds still learns why it is refused.
const copyTime = 8 * time.Second

var errTooManyWaiting = errors.New("too many other reads are waiting")

// whileWaiting calls a function that may wait, unless a quarter of the allowed requests already do.
// These then cannot keep out the requests that the member is able to answer.
func (s *Server) whileWaiting(ctx context.Context, limit time.Duration, wait func(context.Context) error) error {
	role := roleIn(ctx)
	if err := s.waiting.enter(role); err != nil {
		return errTooManyWaiting
	}
	defer s.waiting.leave(role)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return wait(ctx)
}

// waitWhile waits for some time while the node's status satisfies a condition, and reports whether
// that has ceased.
func (s *Server) waitWhile(ctx context.Context, limit time.Duration, holds func(status.Status) bool) bool {
	err := s.whileWaiting(ctx, limit, func(ctx context.Context) error {
		return s.insight.AwaitStatus(ctx, func(known status.Status) bool { return !holds(known) })
	})
	return err == nil
}

// statusAfter returns the node's status once a condition has ceased, or the time for that is up.
func (s *Server) statusAfter(r *http.Request, holds func(status.Status) bool) status.Status {
	if holds(s.insight.Status()) {
		s.waitWhile(r.Context(), api.KnowTime, holds)
	}
	return s.insight.Status()
}

func isPending(known status.Status) bool { return known.Members.Extent == status.Pending }

// bestStatus returns the node's status, for which it waits if the node is about to know its
// cluster.
func (s *Server) bestStatus(r *http.Request) status.Status { return s.statusAfter(r, isPending) }

func refuseUnknown(w http.ResponseWriter, part string, why error) {
	reason := strings.TrimPrefix(why.Error(), "selkie: ")
	Refuse(w, http.StatusServiceUnavailable, fmt.Sprintf("this member does not know the %s of the cluster: %s", part, reason))
}
