package replication

import (
	"sync"

	"github.com/selkie-go/selkie/swim"
)

// This file keeps a new cluster whole whose members make their first writes at once (rule K1).

// companions are the members that were active when our first entries ended the open stage, and that
// we have not met since. A meeting just before would have related any of them to us. The zero value
// is ready for concurrent use.
//
// A member that restarts with empty maps and writes before it meets another has no companions. The
// members of its saved state do not count, because two experiments on those disks look the same.
type companions struct {
	mu    sync.Mutex
	unmet map[swim.ID]bool
}

func (c *companions) set(ids []swim.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unmet = make(map[swim.ID]bool, len(ids))
	for _, id := range ids {
		c.unmet[id] = true
	}
}

// meet reports whether a member is a companion, which it is no more afterwards.
func (c *companions) meet(id swim.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	isCompanion := c.unmet[id]
	delete(c.unmet, id)
	return isCompanion
}
