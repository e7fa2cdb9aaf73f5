package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/insight"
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

// waitWhile waits for some time while the node's report satisfies a condition, and reports whether
// that has ceased.
func (s *Server) waitWhile(ctx context.Context, limit time.Duration, isPending func(insight.Report) bool) bool {
	err := s.whileWaiting(ctx, limit, func(ctx context.Context) error {
		return s.insight.AwaitReport(ctx, func(r insight.Report) bool { return !isPending(r) })
	})
	return err == nil
}

func isAboutToKnow(r insight.Report) bool { return r.IsAboutToKnow }

// bestReport returns the node's report, for which it waits if the node is about to know its
// cluster.
func (s *Server) bestReport(r *http.Request) insight.Report {
	report := s.insight.Report()
	if !report.IsAboutToKnow {
		return report
	}
	s.waitWhile(r.Context(), api.KnowTime, isAboutToKnow)
	return s.insight.Report()
}

func refuseUnknown(w http.ResponseWriter, part string, why error) {
	reason := strings.TrimPrefix(why.Error(), "selkie: ")
	Refuse(w, http.StatusServiceUnavailable, fmt.Sprintf("this member does not know the %s of the cluster: %s", part, reason))
}
