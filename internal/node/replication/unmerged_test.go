package replication

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// A mixedStar has our agent, a program with the merge function, and an agent of release 0.3.
type mixedStar struct {
	*star
	ours              *Maps
	program, oldAgent swim.ID
	unreachable       swim.ID
}

func newMixedStar(t *testing.T) *mixedStar {
	s := &mixedStar{star: newStar(t, letters, greater)}
	for id, m := range s.others {
		if id.Generation() == 1 {
			s.program = id
		} else {
			s.oldAgent, m.store.Writer = id, 1 // its entries have the stamps of the program
		}
	}
	s.ours = s.newMaps(nil)
	s.ours.cluster = s
	s.write("z")
	return s
}

func (s *mixedStar) Call(ctx context.Context, to swim.ID, question []byte, size int) ([]byte, error) {
	const head = 1 + 8
	if to == s.unreachable {
		return nil, errors.New("no answer")
	}
	if to == s.oldAgent && question[head] == replica.Put()[0] {
		question = question[:head+1] // it keeps its greater value, and counts no revision
	}
	answer, err := s.star.Call(ctx, to, question, size)
	if err == nil && to == s.oldAgent {
		answer[8] &^= flagFunctions | flagNoFunctions
	}
	return answer, err
}

// write lets a write of the program arrive at both agents.
func (s *mixedStar) write(value string) {
	for _, m := range s.others {
		m.With(func(store *replica.Store) { _, _ = store.Write(time.Now(), "m", "k", []byte(value)) })
	}
	_, _ = s.ours.repair(s.t.Context(), s.program, false)
}

// watch returns in how many of 20 periods there is a problem, while we repair with the active
// members now and then.
func (s *mixedStar) watch() (periods int) {
	for i := range 20 {
		if i%3 == 2 {
			for _, id := range s.members.Active() {
				_, _ = s.ours.repair(s.t.Context(), id, false)
			}
		}
		if s.ours.Unmerged() != "" {
			periods++
		}
		time.Sleep(time.Second)
		synctest.Wait()
	}
	return periods
}

func (s *mixedStar) wantProblem(when string, periods int) {
	s.t.Helper()
	if got := s.watch(); got != periods {
		s.t.Errorf("%s: a problem in %d periods, want %d", when, got, periods)
	}
}

func TestWrongCopyOfAnOlderAgentIsNotOurProblem(t *testing.T) {
	for _, isProgramOlder := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newMixedStar(t)
			s.isOlder = isProgramOlder
			for _, value := range []string{"a", "b"} {
				s.write(value)
				s.wantProblem("after the write of "+value, 0)
			}
		})
	}
}

func TestDifferenceStaysAProblemUntilTheCopiesAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMixedStar(t)
		delete(s.members, s.program.Addr())
		s.write("a")
		s.watch()
		s.write("b")
		s.wantProblem("after a write that leaves a difference", 20)
		s.others[s.oldAgent] = s.others[s.program]
		s.watch()
		s.wantProblem("with equal copies", 0)
	})
}

func TestOnlyRightCopyIsAProblemWhateverItsRevision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMixedStar(t)
		s.write("a")
		program := s.others[s.program]
		program.cluster = s
		_, _ = program.repair(t.Context(), s.oldAgent, false) // this raises the revision
		s.ours = s.newMaps(nil)
		s.ours.cluster = s
		s.wantProblem("beside the program", 0)
		delete(s.members, s.program.Addr())
		s.watch()
		s.wantProblem("without the program", 20)
	})
}

func TestMemberThatDoesNotAnswerDoesNotEndTheProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMixedStar(t)
		newcomer := s.members[s.oldAgent.Addr()]
		clear(s.members)
		s.watch()
		s.members[newcomer.ID.Addr()], s.unreachable = newcomer, newcomer.ID
		s.wantProblem("with the only copy", 20)
	})
}
