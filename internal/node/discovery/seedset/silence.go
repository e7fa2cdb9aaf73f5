package seedset

import "slices"

// AreMostSilent reports whether more than half of the seeds may hide a member. The node's own
// address counts as a seed that hides none, and a failed lookup as one that may. A name that does
// not exist does not count.
func (all Set) AreMostSilent(isFound func(*Contact) bool) bool {
	var silent, clear int
	for _, s := range all {
		if !s.Answered || s.Err != nil {
			silent++
		}
		for _, h := range s.Hosts {
			if !h.Answered || (h.Err != nil && !isNotFound(h.Err)) {
				silent++
			}
			if h.leadsToSelf() {
				clear++
			}
		}
	}
	for c := range all.others() {
		if c.mayHideMember(isFound) {
			silent++
		} else {
			clear++
		}
	}
	return silent > clear
}

// ListsNobody reports whether all sources have answered, and with empty lists.
func (all Set) ListsNobody() bool {
	return !slices.ContainsFunc(all, func(s *Source) bool { return !s.Answered || s.Err != nil || len(s.Hosts) > 0 })
}

// leadsToSelf reports whether a host has the node's advertised address, or another one at which the
// node itself has answered, as it does behind NAT.
func (h *Host) leadsToSelf() bool {
	return h.ListsSelf || slices.ContainsFunc(h.Contacts, func(c *Contact) bool { return c.IsSelf })
}

// mayHideMember reports whether a member that the node has not met may run at an address.
func (c *Contact) mayHideMember(isFound func(*Contact) bool) bool {
	return !c.hasRefused() && !isFound(c) && c.isEncodable()
}
