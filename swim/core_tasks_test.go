package swim

import (
	"testing"
	"time"
)

// Rule 10.2: any input submits an event again that is long overdue.
func TestInputsRenewLostEvents(t *testing.T) {
	for name, input := range map[string]func(c *testCore) error{
		"Gossip":       func(c *testCore) error { return c.Gossip(c.out) },
		"Broadcast":    func(c *testCore) error { return c.Broadcast(c.out) },
		"Sync":         func(c *testCore) error { return c.Sync(who{"b", 1}, c.out) },
		"HandleUpdate": func(c *testCore) error { return c.HandleUpdate(claim("b", 1, Alive, 0), c.out) },
	} {
		c := newTestCore(t, calm(), "a", "b")
		c.now = c.now.Add(3 * c.cfg.Period)
		equal(t, name, input(c), nil)
		equal(t, name+": probe events", c.outstanding(TimerProbe), 2)
	}
}

func TestUpdateWithoutAPacketHasNoSender(t *testing.T) {
	c := newStill(t, calm())
	c.hear("b", gossip)
	c.HandleUpdate(claim("c", 1, Alive, 0), c.out)
	equal(t, "sender", c.in.Header.Src, who{})
}

func TestNewIdentityEndsRelaysAndRestartsContacts(t *testing.T) {
	c := newStill(t, calm())
	c.askRelay("b", 1, "c", 400)
	c.contacts.wait = time.Minute
	c.hear("b", gossip, claim("a", 1, Down, 0))
	c.wantThat("no nack is due", c.relays.list[0].nackAt == 0 && !c.isArmed(TimerNack))
	equal(t, "backoff", c.contacts.wait, 0)
}
