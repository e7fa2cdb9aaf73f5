package swim

import (
	"testing"
	"time"
)

func TestSuspicionsOfBeforeLeavingEndAfterComingBack(t *testing.T) {
	cfg := Local()
	cfg.LeaveTimeout = 100 * time.Millisecond // less than a suspect has
	c := newCluster(t, cfg, "a", "b", "c", "d")
	c.form()
	c.run(5 * time.Second)
	c.crash("d")
	accused := func() bool {
		core := c.core("a")
		slot, _ := core.members.activeSlot(who{"d", 1})
		r := core.members.at(slot)
		return r.suspicion != 0 && core.suspicions.at(r.suspicion).ownProbe
	}
	for !accused() {
		c.run(10 * time.Millisecond)
	}
	// Alone, so that nobody else tells a what became of d.
	c.crash("b")
	c.crash("c")
	c.do("a", (*Core[who, string]).Leave)
	c.run(10 * time.Second)
	c.do("a", func(core *Core[who, string], rt Runtime[who]) error { return core.ChangeIdentity(who{"a", 2}, rt) })
	c.run(20 * time.Second)
	c.wantView("a", "b down 0, c down 0, d down 0")
}
