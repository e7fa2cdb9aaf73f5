package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/joining"
	"github.com/selkie-go/selkie/internal/replica"
)

func valueAt(m *Maps, name string) (value string) {
	m.With(func(s *replica.Store) {
		if e := s.Get(name, "k"); e != nil {
			value = string(e.Value)
		}
	})
	return value
}

// Rule C1.
func TestOnlyEarlyWritesAreCorrected(t *testing.T) {
	for name, test := range map[string]struct {
		standing standing
		uptime   time.Duration
		want     string
	}{
		"joining":        {standing{}, 2 * earlyTime, "ours"},
		"alone":          {standing{Stage: joining.Joined, WasAlone: true}, time.Second, "ours"},
		"alone for long": {standing{Stage: joining.Joined, WasAlone: true}, 2 * earlyTime, "theirs"},
		"joined":         {standing{Stage: joining.Joined}, time.Second, "theirs"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStar(t, nil)
			m, id := s.newMaps(nil), s.members.Active()[0]
			m.cfg.Joining = test.standing
			m.cfg.Now = func() time.Time { return time.Now().Add(-time.Hour) }
			s.others[id].With(func(store *replica.Store) { _, _ = store.Write(time.Now(), "plain", "k", []byte("theirs")) })
			time.Sleep(test.uptime)
			write(t, m, "plain", "ours")
			assert.Must(t, syncAll(t, m))
			assert.Must(t, m.copyWhole(t.Context(), id))
			assert.Must(t, syncAll(t, m))
			assert.Equal(t, name, valueAt(s.others[id], "plain"), test.want)
		})
	}
}
