package voter

import (
	"time"

	"github.com/selkie-go/selkie/leader/internal/wire"
)

// This file lets a holder give way to a contender. Neither the offer nor its acceptance ends a
// lease, so both are kept only in the leader's memory.

// yieldTime is how long after an OpYield a waiting contender may accept the offer.
const yieldTime = time.Second

// An offer is a holder's offer to give way.
type offer struct {
	made       time.Time
	isGraceful bool      // The holder stops by itself, and must not be evicted.
	accepted   time.Time // This is when a contender accepted a graceful offer, or zero.
}

// yield records a holder's offer. The known contenders must ask again, because they may have died.
// A graceful holder learns of an acceptance when it repeats its offer, which it does within its
// TTL.
func (s *service) yield(r request) {
	reply := wire.Reply{Outcome: wire.OK}
	if r.Token != 0 && s.table.Describe(r.Lease).Token == r.Token && !s.evicted[r.Token] {
		reply.Wanted = r.Graceful && time.Since(s.offers[r.Token].accepted) < wire.MaxTTL
		s.offers[r.Token] = offer{made: time.Now(), isGraceful: r.Graceful}
		s.watchers.wake(r.Lease)
	}
	r.reply(reply)
}

// acceptOffer accepts the recent offer of a lease's holder, if there is one, for a waiting
// contender.
func (s *service) acceptOffer(lease string, token uint64) {
	o := s.offers[token]
	if time.Since(o.made) >= yieldTime {
		return
	}
	if !o.isGraceful {
		s.evict(lease, token)
		return
	}
	o.accepted = time.Now()
	s.offers[token] = o
}
