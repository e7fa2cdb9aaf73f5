package presence

import (
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie"
)

const (
	// compareInterval is how often versions are compared with a peer, to detect a lost change that
	// no later change reveals.
	compareInterval = 5 * time.Second
	// keepHidden is how long the entries of a member that is down are kept, so that its return
	// needs no whole copy.
	keepHidden = 5 * time.Minute
)

// A sighting says how many changes a member has seen from the process at an address.
type sighting struct {
	addr netip.AddrPort
	position
}

// compareRegularly compares our versions with the versions of one random member at a time, until
// the node is closed.
func (t *Table) compareRegularly() {
	sleep(t.ctx, rand.N(compareInterval))
	ticker := time.NewTicker(compareInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-t.ctx.Done():
			return
		}
		partners := t.review()
		if len(partners) > 0 {
			t.compareWith(partners[rand.N(len(partners))])
		}
	}
}

// review fetches overdue changes, and drops members that have long been down. It returns the alive
// members that have the table.
func (t *Table) review() (partners []selkie.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for addr, r := range t.replicas {
		switch {
		case !r.member.State.Active() && time.Since(r.downSince) > keepHidden:
			t.drop(addr)
		case !r.behindSince.IsZero() && time.Since(r.behindSince) > compareInterval:
			// Until now the changes may have been on their way, and a fetch would have sent them
			// twice.
			t.startFetch(r)
		case r.member.State == selkie.Alive && r.process != 0:
			partners = append(partners, r.member.ID)
		}
	}
	return partners
}

// compareWith sends the digest of our versions to a member, which answers with its own versions if
// they differ.
func (t *Table) compareWith(partner selkie.ID) {
	known := t.sightings()
	question := comparison{sender: known[0].position, digest: digest(known)}
	answer, err := t.request(t.ctx, partner, question.encode(), compareInterval)
	if err != nil {
		return // The next comparison has another partner.
	}
	theirs, err := decodeSightings(answer)
	if err != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.counters.Malformed++
		return
	}
	t.hear(theirs...)
}

// sightings returns our own position, and then in random order the positions of the members whose
// entries we show.
func (t *Table) sightings() []sighting {
	t.mu.RLock()
	defer t.mu.RUnlock()
	known := append(make([]sighting, 0, 1+len(t.replicas)), sighting{t.own.member.Addr(), t.journal.position})
	for addr, r := range t.replicas {
		if r.isShown && r.process != 0 {
			known = append(known, sighting{addr, r.position})
		}
	}
	return known
}

// hear notes the positions that another member knows, so that review can fetch what we lack.
func (t *Table) hear(theirs ...sighting) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range theirs {
		if r := t.replicas[s.addr]; r != nil {
			r.hear(s.position)
		}
	}
}

// digest returns a hash of positions that does not depend on their order. The process identifiers
// are random and odd, so each version changes the sum, and several changes cancel out only by
// chance.
func digest(known []sighting) (sum uint64) {
	for _, s := range known {
		sum += s.process * (s.version + 1)
	}
	return sum
}
