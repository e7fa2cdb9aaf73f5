package replication

import (
	"sync"

	"github.com/selkie-go/selkie/swim"
)

// sources are the members that we have heard while our copy was not that of a cluster.
type sources struct {
	mu     sync.Mutex
	copied map[swim.ID]bool // whether we have their entries
}

// maxNoted is how many sources are noted before we have copied them. The first ones are those that let us in.
const maxNoted = 64

func (s *sources) note(id swim.ID, isCopied bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.copied == nil {
		s.copied = make(map[swim.ID]bool)
	}
	if was, isKnown := s.copied[id]; isKnown || len(s.copied) < maxNoted || isCopied && len(s.copied) < 2*maxNoted {
		s.copied[id] = was || isCopied
	}
}

func (s *sources) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.copied = nil
}

// lacking returns a source that matters if we lack its entries, and have copied no older one, which
// would have had them too. Otherwise it returns zero.
func (s *sources) lacking(matters func(swim.ID) bool) swim.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	var oldest swim.ID
	for id, isCopied := range s.copied {
		if (isCopied || matters(id)) && (oldest == swim.ID{} || id.Generation() < oldest.Generation()) {
			oldest = id
		}
	}
	if s.copied[oldest] {
		return swim.ID{}
	}
	return oldest
}
