package voter

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// feedTime is the minimum time for which a change stays in the feed, unless wire.MaxChanges newer
// ones displace it. Gossip may skip versions of a tag, but not for that long.
const feedTime = 3 * time.Second

// A feed has the latest changes of the holders, which the leader publishes in its tag. The tag
// reaches all members at once, so a member that watches need not ask. The zero value records
// nothing, because nobody has asked for it.
type feed struct {
	since   uint64 // recent has all changes after the log index since.
	recent  []feedEntry
	isAsked bool
}

type feedEntry struct {
	holder wire.Holder
	index  uint64
	at     time.Time
}

// start begins to record the changes after a log index, unless the feed does so already.
func (f *feed) start(index uint64) {
	if !f.isAsked {
		*f = feed{since: index, isAsked: true}
	}
}

func (f *feed) record(holder wire.Holder, index uint64) {
	if !f.isAsked {
		return
	}
	f.recent = slices.DeleteFunc(f.recent, func(e feedEntry) bool { return e.holder.Lease == holder.Lease })
	f.recent = append(f.recent, feedEntry{holder, index, time.Now()})
	for len(f.recent) > wire.MaxChanges || time.Since(f.recent[0].at) > feedTime {
		f.since = f.recent[0].index
		f.recent = f.recent[1:]
	}
}

func (f *feed) changes() wire.Changes {
	if len(f.recent) == 0 {
		return wire.Changes{}
	}
	changes := wire.Changes{Since: f.since, Index: f.recent[len(f.recent)-1].index}
	for _, e := range f.recent {
		changes.Holders = append(changes.Holders, e.holder)
	}
	return changes
}
