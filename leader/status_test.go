package leader

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// reaches reports whether a member's status shows a voter as reachable.
func (m *member) reaches(voter string) bool {
	status, err := m.group.Status(m.ctx)
	for _, v := range status.Voters {
		if v.Name == voter && v.Reachable && err == nil {
			return true
		}
	}
	return false
}

func TestRolloutMayWipeTheNextVoterOnceTheLastIsReachable(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		victim func(*world) *member
		moves  bool
	}{
		"a follower":                  {(*world).follower, false},
		"a follower at a new address": {(*world).follower, true},
		"the leader":                  {(*world).leader, false},
		"the leader at a new address": {(*world).leader, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			long.Only(t)
			inGroup(t, 3, abc, func(t *testing.T, w *world) {
				m := c.victim(w)
				for _, voter := range w.members {
					voter.slow.Store(int64(60 * time.Millisecond)) // Each step of the replacement then shows.
				}
				m.wipe()
				if c.moves {
					m.move()
				}
				m.start()
				w.within(20*time.Second, "the voter is reachable", func() bool { return m.reaches(m.name) })

				next := w.leader() // A rollout goes on at once, and the group must survive that.
				next.wipe()
				next.start()
				w.wantVoters(20*time.Second, "a b c")
			})
		})
	}
}

func TestNewLeaderDoesNotCallItsDeadPredecessorReachable(t *testing.T) {
	t.Parallel()
	inGroup(t, 3, abc, func(t *testing.T, w *world) {
		dead := w.leader()
		dead.side.Store(1)
		dead.kill()
		w.within(5*time.Second, "there is a new leader", func() bool { return w.leader() != nil })
		assert.Equal(t, "the dead voter is reachable", w.leader().reaches(dead.name), false)
		assert.Equal(t, "the other voter is reachable", w.leader().reaches(w.follower().name), true)
	})
}

func TestMemberThatJoinsRaisesNoProblemAboutVoters(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		w.setLatency(100 * time.Millisecond)
		d := w.named("d")
		d.wipe()
		d.start()
		for range 200 {
			for _, m := range w.members {
				assert.Equal(t, "the problems of "+m.name, len(m.group.Problems()), 0)
			}
			time.Sleep(100 * time.Millisecond)
		}
		for _, voter := range abc {
			assert.Equal(t, voter+" is reachable", d.reaches(voter), true)
		}
	})
}
