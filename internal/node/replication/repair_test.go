package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// Rule W9.
func TestBacklogPostponesARepairOnlyForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStar(t, nil)
		m, other := s.newMaps(nil), s.members.Active()[0]
		s.others[other].With(func(store *replica.Store) { _, _ = store.Write(time.Now(), "plain", "missed", []byte{}) })
		s.isSending = true
		if took := timeToRepair(t, m, s.others[other], other); took < fluxPeriods*time.Second || took > 3*fluxPeriods*time.Second {
			t.Errorf("the repair came after %v", took)
		}
	})
}

// Rule W9. A full link lengthens the estimate of the round trip, which must not make a late write
// look punctual.
func TestWriteOnAFullLinkIsNotSentAgainByARepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStar(t, nil)
		s.delay = 3 * time.Second
		m, other := s.newMaps(nil), s.members.Active()[0]
		write(t, m, "plain", "v")
		time.Sleep(2 * time.Second)
		answer, err := m.answer(other, append(m.appendClock(nil), new(replica.Store).NewRepair().Next(time.Now())...))
		assert.Must(t, err)
		assert.Equal(t, "the member is told that a write is on its way", answer[8]&flagSending != 0, true)
	})
}

func TestRepairThatIsDeclinedStaysDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStar(t, nil)
		m, other := s.newMaps(nil), s.members.Active()[0]
		s.others[other].With(func(store *replica.Store) { _, _ = store.Write(time.Now(), "plain", "missed", []byte{}) })
		s.others[other].cfg.Joining = standing{}
		time.Sleep(time.Minute)
		due := time.Now()
		m.nextRepair = due
		m.compare(t.Context(), digest{other, s.others[other].Status().Digest(time.Now())})
		if s.calls.Load() != 1 || !m.nextRepair.Equal(due) {
			t.Errorf("after %d calls the next repair is due at %v, want %v", s.calls.Load(), m.nextRepair, due)
		}
	})
}

// timeToRepair gives m the digest of another member once a second, until their entries are equal.
func timeToRepair(t *testing.T, m, other *Maps, id swim.ID) time.Duration {
	t.Helper()
	for began := time.Now(); time.Since(began) < time.Hour; time.Sleep(time.Second) {
		sum := other.Status().Digest(time.Now())
		m.compare(t.Context(), digest{id, sum})
		if m.Status().Matches(sum) {
			return time.Since(began)
		}
	}
	t.Fatal("no repair within an hour")
	return 0
}

// Rule W9. A node that was alone finds its seed at the moment when that starts, and copies from it.
func TestSeedThatIsStillCopyingIsNotHandedTheEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStar(t, nil)
		m, other := s.newMaps(nil), s.members.Active()[0]
		m.With(func(store *replica.Store) { _, _ = store.Write(time.Now(), "plain", "k", []byte{}) })
		s.others[other].cfg.Joining = standing{}
		m.Copy(other)
		m.CopyIfIdle(other)
		go m.Run(t.Context())
		time.Sleep(time.Second)
		assert.Equal(t, "calls", s.calls.Load(), 1)
	})
}
