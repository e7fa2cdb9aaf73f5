package keyed_test

import (
	"errors"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/keyed"
)

// steps calls a method of the entry for each letter of its request, and then fails or panics if the
// request says so.
var steps = keyed.Op[int, string, bool]{Name: "steps", Func: func(e *keyed.Entry[int], letters string) (bool, error) {
	for _, letter := range letters {
		switch letter {
		case 'g':
			e.Get()
		case 't':
			e.TTL()
		case '?':
			e.MayBeLost()
		case 's':
			e.Set(-1)
		case 'd':
			e.Delete()
		case 'f':
			return false, assert.ErrTest
		case 'p':
			panic("the key is missing")
		}
	}
	return true, nil
}}

func TestFunctionThatReadsALostKeyMustAsk(t *testing.T) {
	long.Only(t)
	run(t, 1, func(t *testing.T, c *cluster) {
		m, next := doubtAll(t, c, 20), 0
		for letters, isRefused := range map[string]bool{
			"g": true, "gs": true, "ts": true, "gd": true, "gf": true, "gp": true, "gs?": true,
			"g?s": false, "?gs": false, "t?d": false, "s": false, "d": false, "sg": false, "dg": false,
		} {
			next++
			for _, key := range []string{keyOf(next), "missing " + letters} {
				_, err := m.Program().Do(t.Context(), steps, key, letters)
				value, _, afterwards := m.Program().Get(t.Context(), key)
				got := []bool{err != nil, errors.Is(err, keyed.ErrLost), errors.Is(err, keyed.ErrNotApplied), afterwards != nil && value >= 0}
				assert.Equal(t, "the refusal of "+letters+" on "+key, got, []bool{isRefused, isRefused, isRefused, isRefused})
			}
		}
	}, withOps(steps))
}
