package keyed_test

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/keyed"
)

// No time passes between the calls of a lone host, so even a millisecond of life would show.
func TestTimeToLiveInThePastExpiresTheKeyAtOnce(t *testing.T) {
	t.Parallel()
	const past = -time.Second
	type entry = *keyed.Entry[int]
	cases := map[string]struct {
		change func(entry)
		lasts  bool
	}{
		"alone":           {change: func(e entry) { e.SetTTL(past) }},
		"after Set":       {change: func(e entry) { e.Set(2); e.SetTTL(past) }},
		"before Set":      {change: func(e entry) { e.SetTTL(past); e.Set(2) }},
		"before another":  {change: func(e entry) { e.SetTTL(past); e.SetTTL(time.Hour) }, lasts: true},
		"before a Delete": {change: func(e entry) { e.SetTTL(past); e.Delete(); e.Set(1) }, lasts: true},
	}
	change := keyed.Op[int, bool, bool]{Name: "change", Func: func(e entry, _ bool) (bool, error) {
		cases[e.Key()].change(e)
		return true, nil
	}}
	run(t, 1, func(t *testing.T, c *cluster) {
		m, ctx := c.Members()[0], t.Context()
		for key, test := range cases {
			assert.Must(t, m.Program().Set(ctx, key, 1, time.Hour))
			_, err := m.Program().Do(ctx, change, key, true)
			assert.Must(t, err)
			if test.lasts {
				wantValue(t, m, key, 1)
			} else {
				wantAbsent(t, m, key)
			}
		}
		assert.Must(t, m.Program().Set(ctx, "old", 1, time.Hour))
		for _, key := range []string{"old", "new"} {
			assert.Must(t, m.Program().Set(ctx, key, 2, past))
			wantAbsent(t, m, key)
		}
	}, withOps(change))
}
