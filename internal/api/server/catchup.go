package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/status"
)

// A complete listing tries up to maxSources members, and gives each pingTime to answer.
const (
	maxSources = 5
	pingTime   = 2 * time.Second
)

var errNoContact = errors.New("this member reaches none of the other members")

// catchUp returns nil if the member knows its cluster, and has all entries that another member has
// now. The states of the members would not show that: they lag behind a cut, and a member that is
// back from one is alive long before it has copied what it missed.
func (s *Server) catchUp(r *http.Request) error {
	isPassing := func(known status.Status) bool { return known.Members.Reason.IsPassing() }
	if why := s.statusAfter(r, isPassing).Members.Why; why != nil {
		return why
	}
	members := slices.Collect(s.node.Members())
	if describe.AttendanceOf(members) == (describe.Attendance{}) {
		return nil
	}
	return s.whileWaiting(r.Context(), api.KnowTime, func(ctx context.Context) error {
		failure := errNoContact
		for _, source := range sourcesAmong(members) {
			if !s.reaches(ctx, source) {
				continue
			}
			err := s.insight.CatchUp(ctx, source.ID)
			if err == nil {
				return nil
			}
			if ctx.Err() != nil {
				return errors.New("this member is still copying entries that it has missed")
			}
			failure = fmt.Errorf("this member cannot compare its maps with those of %s: %w", describe.Called(describe.Ref(source)), err)
		}
		return failure
	})
}

// sourcesAmong draws the members to try. Suspects come last.
func sourcesAmong(members []selkie.Member) []selkie.Member {
	others := slices.DeleteFunc(members, func(m selkie.Member) bool { return m.Self || !m.State.Active() })
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	slices.SortStableFunc(others, func(a, b selkie.Member) int { return cmp.Compare(a.State, b.State) })
	return others[:min(len(others), maxSources)]
}

func (s *Server) reaches(ctx context.Context, m selkie.Member) bool {
	ctx, cancel := context.WithTimeout(ctx, pingTime)
	defer cancel()
	_, err := s.node.Ping(ctx, m.ID)
	return err == nil
}
