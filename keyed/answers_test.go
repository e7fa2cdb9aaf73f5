package keyed_test

import (
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/keyed"
)

func TestAnswersNeitherFillATableNorEmptyACache(t *testing.T) {
	long.Only(t)
	prolong := keyed.Op[int, time.Duration, string]{Name: "prolong", Func: func(e *keyed.Entry[int], ttl time.Duration) (string, error) {
		e.SetTTL(ttl)
		return strings.Repeat("x", smallLimit/20), nil
	}}
	for _, mode := range []setting{withOps(), evicting} {
		run(t, 2, func(t *testing.T, c *cluster) {
			const keys = 50
			m := c.Members()[0]
			fill(t, m, keys)
			each(keys, func(i int) {
				if _, err := m.Program().Do(t.Context(), prolong, keyOf(i), time.Hour); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(3 * time.Second)
			assert.Must(t, m.Program().Set(t.Context(), "new", 1, 0))
			wantFilled(t, m, keys)
		}, small, mode, withOps(prolong))
	}
}
