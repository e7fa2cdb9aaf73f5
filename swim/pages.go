package swim

import "time"

// A new member reads the whole list of members from one member, page by page. A page is as
// many members as fit into a packet, in the order of that member's probes. The order changes
// by one place in a period. Gossip tells of members that are missed by that, or join
// meanwhile.
const (
	randomPage = 0 // a random sample
	firstPage  = 1
	noPage     = 4095 // No list has it. It marks an announce that needs no answer (rule 6.9).
)

const (
	maxPages = 1024 // of one list
	maxTries = 3    // for each page
)

// A listReader reads the list of one member.
type listReader[ID comparable] struct {
	from      ID
	page      uint32  // that we wait for; 0 if we read no list
	requested Instant // when we last asked for it
	tries     uint8   // how often we did
}

// receive takes a page, and reports whether to ask for the one after it, until one is empty or
// says that it is the last. Only one list is read at a time, and only forwards, so reading
// ends.
func (r *listReader[ID]) receive(from ID, page uint32, members int, now Instant, period time.Duration) bool {
	switch {
	case !r.isReading(now, period) && page == firstPage && members > 0:
		*r = listReader[ID]{from: from, page: firstPage}
	case r.page == 0 || r.from != from || page != 0 && page != r.page:
		return false
	case page == 0 || members == 0 || r.page >= maxPages:
		*r = listReader[ID]{}
		return false
	}
	r.page, r.tries = r.page+1, 0
	return true
}

// isReading reports whether we wait for a page. If announces are off, a page that does not
// come is not requested again.
func (r *listReader[ID]) isReading(now Instant, period time.Duration) bool {
	return r.page != 0 && now.Sub(r.requested) <= 2*period
}
