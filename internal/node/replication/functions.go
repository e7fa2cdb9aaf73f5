package replication

import (
	"maps"
	"slices"
	"sync"

	"github.com/selkie-go/selkie/swim"
)

// A functionList has the names of the maps whose merge functions a member has.
type functionList []string

func (l functionList) has(name string) bool { return slices.Contains(l, name) }

// A functionTable caches the merge functions of members, which never change for an identity. The
// zero value is ready for concurrent use.
type functionTable struct {
	mu    sync.Mutex
	known map[swim.ID]functionList
}

// note stores the functions of a member, and drops inactive members once they may outnumber the
// active members.
func (t *functionTable) note(id swim.ID, l functionList, members Members) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.known == nil {
		t.known = make(map[swim.ID]functionList)
	}
	if len(t.known) > 2*len(members) {
		maps.DeleteFunc(t.known, func(id swim.ID, _ functionList) bool { return !members.IsActive(id) })
	}
	t.known[id] = l
}

func (t *functionTable) of(id swim.ID) (l functionList, isKnown bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l, isKnown = t.known[id]
	return l, isKnown
}
