package discovery

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/swim"
)

// This file asks the addresses that a source has given, by datagram and over streams.

// An address that has not answered is asked again after firstSeedRetry, and after twice that time
// also over a stream. The interval grows up to maxRetry, or to maxJoinRetry while a call of Join or
// the start of the node waits.
const (
	firstSeedRetry = 100 * time.Millisecond // A seed that restarts with us must be found within our grace period.
	maxJoinRetry   = 4 * time.Second
)

// ask begins to ask which member is at an address. It ends when that member is active. Outside Join
// it also ends when any member was heard, and the maps are complete.
func (d *Finder) ask(s *source, c *seedset.Contact) {
	c.IsBeyondLoopback = isLoopback(d.core.Self().ID) && !isLoopback(c.ID)
	if d.loop.Wire().Foreign() {
		if err := d.core.Announce(c.ID, d.out); errors.Is(err, swim.ErrEncode) {
			c.Answer(err)
		}
		return
	}
	if s.joining != nil { // What an earlier call of Join has chosen for the address no longer holds.
		d.stopAskingLater(c.ID.Addr())
	}
	c.IsAsked = true
	d.loop.Go(func() {
		var ways sync.WaitGroup
		ways.Go(func() { d.askByDatagram(s, c) })
		if d.requests.Streams() != nil {
			ways.Go(func() { d.askByStreams(s, c) })
		}
		ways.Wait()
		d.during(s, func() { c.IsAsked = false })
	})
}

func isLoopback(id swim.ID) bool { return id.Addr().AddrPort().Addr().IsLoopback() }

// round returns a context that ends when an address may be asked again.
func (s *source) round(wait time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(s.ctx, wait+rand.N(wait/4))
}

// later returns the length of the round that follows.
func (d *Finder) later(s *source, wait time.Duration) time.Duration {
	if s.joining != nil || d.isInAHurry() {
		return min(2*wait, maxJoinRetry)
	}
	return min(2*wait, maxRetry)
}

// wait waits for the end of a round, and reports whether to ask the address again.
func (d *Finder) wait(s *source, c *seedset.Contact, round context.Context) (open bool) {
	answered := d.answered
	if s.joining != nil || !d.cfg.HasMaps() {
		answered = nil // An answer from another member may be of no use, so it does not end the round.
	}
	select {
	case <-round.Done():
	case <-answered:
	}
	d.during(s, func() {
		open = !c.IsGone && !c.IsSelf && (s.joining != nil || !d.heard || !d.cfg.HasMaps()) && (c.Member == (swim.ID{}) || !d.isFound(c))
	})
	return open
}

// askByDatagram asks an address in datagrams, again and again. An answer ends a request but not the
// asking, because the member may still fail to let us in.
func (d *Finder) askByDatagram(s *source, c *seedset.Contact) {
	schedule := d.schedule(s, c)
	for {
		answer, err := d.requests.Repeat(s.ctx, c.ID, schedule, func(number uint64) error {
			d.requests.Send(link.KindWho, c.ID, binary.BigEndian.AppendUint64(nil, number))
			return nil
		})
		if err != nil {
			return
		}
		d.during(s, func() { d.handleAnswer(s, c, answer.From) })
	}
}

// schedule returns the rounds in which an address is asked by datagrams. Each range over it
// continues after the round in which the last one ended.
func (d *Finder) schedule(s *source, c *seedset.Contact) peer.Schedule {
	wait := firstSeedRetry
	var end time.Time // end is when the current round ends. It is zero before the first round.
	return func(yield func(time.Duration) bool) {
		for {
			if !end.IsZero() {
				round, cancel := context.WithDeadline(s.ctx, end)
				isOpen := d.wait(s, c, round)
				cancel()
				if !isOpen {
					return
				}
				wait = max(d.later(s, wait), d.requests.RoundTrips().RetryAfter(c.ID))
			}
			end = time.Now().Add(wait + rand.N(wait/4))
			if !yield(time.Until(end)) {
				return
			}
		}
	}
}

// handleAnswer notes which member answered at an address, and asks it to let us in.
func (d *Finder) handleAnswer(s *source, c *seedset.Contact, member swim.ID) {
	if !d.mayJoin(s, c, member) {
		return
	}
	self := d.core.Self().ID
	// A member with our address but a generation that we never used is a second process advertising
	// the same address.
	c.Member = member
	c.IsSelf = member.Addr() == self.Addr() && d.cfg.WasOurs(member.Generation())
	c.Answer(nil) // An earlier refusal no longer shows that nobody runs at the address.
	if !c.IsSelf {
		d.cfg.Found(c.ID.Addr().AddrPort(), member)
	}
	isLate := d.core.Reading() && d.loop.IsActive(member) // Another announce would make the member begin its list again.
	if member.Addr() != self.Addr() && !isLate {
		d.loop.LogDropped(d.core.Announce(member, d.out))
	}
	d.update(s)
}

// askByStreams asks an address that does not answer datagrams over streams, again and again. If
// there is no answer either, we learn whether a node is there.
func (d *Finder) askByStreams(s *source, c *seedset.Contact) {
	for wait := 2 * firstSeedRetry; ; wait = d.later(s, wait) {
		round, end := s.round(wait)
		open := d.wait(s, c, round)
		if end(); !open {
			return
		}
		if d.isMerelySlow(s, c, wait) {
			continue
		}
		err := d.askByStream(s, c)
		source := d.otherSource(s, c, err)
		d.during(s, func() {
			c.Answer(err)
			c.Source = source
			d.update(s)
		})
	}
}

// isMerelySlow reports whether a seed that has not let us in after some wait has answered, and
// needs no stream yet. In a mass join, the seed is the busiest member.
func (d *Finder) isMerelySlow(s *source, c *seedset.Contact, wait time.Duration) (is bool) {
	d.during(s, func() {
		is = c.Member != (swim.ID{}) && wait < min(d.requests.RoundTrips().StreamTime(c.Member), maxJoinRetry)
	})
	return is
}

// askByStream asks which member is at an address, and then that member to let us in. It returns an
// error if no stream is accepted, or if the transport knows why one is refused.
func (d *Finder) askByStream(s *source, c *seedset.Contact) error {
	ctx, cancel := context.WithTimeout(s.ctx, seedset.Timeout/2)
	defer cancel()
	for isLast := false; !isLast; {
		var question []byte
		d.during(s, func() {
			isKnown := c.Member != (swim.ID{})
			// A member that has not passed its screen is still asked, to notice when it stops.
			isLast = isKnown || s.screening.hasAnswer(c.ID.Addr())
			if isKnown {
				question = d.announcement(c.Member)
			} else {
				question = link.AppendMessage(nil, link.KindWho, d.core.Self().ID, c.ID)
			}
		})
		if question == nil { // The source is no longer in use.
			return nil
		}
		err := d.requests.Streams().AskAddress(ctx, c.ID.Addr().AddrPort(), question, func(m link.Message) error {
			return d.loop.Do(func() {
				switch {
				case m.Kind == link.KindPacket:
					d.loop.Receive(link.ReadPacket(m.Body))
				case m.Kind == link.KindDone && s.ctx.Err() == nil:
					d.handleAnswer(s, c, m.From)
				}
			})
		})
		if unconnected, ok := errors.AsType[*link.DialError](err); ok {
			return unconnected.Cause
		}
		d.loop.Log().Debug("seed asked over a stream", "addr", c.ID.Addr(), "error", err)
		if refusal, ok := errors.AsType[tcplink.Refusal](d.requests.Streams().Explain(ctx, c.ID.Addr().AddrPort(), err)); ok {
			return refusal
		}
		if err != nil {
			return nil
		}
	}
	return nil
}

// announcement returns a message that asks a member to let us in.
func (d *Finder) announcement(to swim.ID) []byte {
	question := link.AppendMessage(nil, link.KindPacket, d.core.Self().ID, to)
	sent := len(d.out.Packets)
	if d.loop.LogDropped(d.core.Announce(to, d.out)); len(d.out.Packets) > sent {
		question = append(question, d.out.Packets[sent].Data...)
		d.out.Packets = d.out.Packets[:sent]
	}
	return question
}
