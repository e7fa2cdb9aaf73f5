package swim

import (
	"errors"
	"testing"
	"time"
)

// Rule 4.14.
func TestVerdictWaitsOnlyForMembersThatWereNeverHeard(t *testing.T) {
	for name, test := range map[string]struct {
		before    func(*testCore) error
		isAwaited bool
	}{
		"never heard": {func(*testCore) error { return nil }, true},
		"heard":       {func(c *testCore) error { return c.hear("b", gossip) }, false},
		"declared down by others": {func(c *testCore) error {
			return c.hear("c", gossip, claim("b", 1, Down, 0, "c", "d"))
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestCore(t, confirming(), "a", "b", "c", "d", "e", "f")
			c.noProbes()
			c.AwaitRestarts(time.Minute, c.out)
			if err := errors.Join(test.before(c), c.hear("c", gossip, claim("b", 1, Suspect, 0, "c", "d", "e", "f"))); err != nil {
				t.Fatal(err)
			}
			c.run(time.Minute - 1)
			if got := c.recordOf("b").isActive(); got != test.isAwaited {
				t.Errorf("just before the end of the wait, b is active: %t", got)
			}
			c.run(1)
			c.wantMember("b", "b down 0 by c+d+e+f")
		})
	}
}
