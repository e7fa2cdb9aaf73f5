package keyed

import (
	"errors"
	"time"

	"github.com/selkie-go/selkie/keyed/internal/plan"
	"github.com/selkie-go/selkie/keyed/internal/store"
	"github.com/selkie-go/selkie/keyed/internal/wire"
)

// This file brings the copies of a host that was away back to the servers of their parts, which
// take what they lack (rule T10). An offer is a series of ordinary calls.

// An orphan is a copy that a host has kept from before it was excluded. It never changes.
type orphan struct {
	copy *store.Copy
	term plan.Term
}

func (o *orphan) bytes() int {
	if o == nil {
		return 0
	}
	return o.copy.Bytes()
}

// An offerStep is one call of an offer. The first has no chunk, and asks whether the copy is wanted.
type offerStep struct {
	from         plan.Process
	term         plan.Term
	history      store.History
	size, offset int
	chunk        []byte
}

func (s *offerStep) encode() []byte {
	b := s.history.Append(wire.Buffer(nil).Number(uint64(s.from)).Number(uint64(s.term)))
	return append(b.Count(s.size).Count(s.offset), s.chunk...)
}

func readOfferStep(payload []byte) (offerStep, error) {
	r := wire.NewReader(payload)
	s := offerStep{from: plan.Process(r.Number()), term: plan.Term(r.Number()), history: store.ReadHistory(&r)}
	s.size = r.Below(maxSnapshot)
	s.offset = r.Below(s.size + 1)
	s.chunk = r.Rest()
	return s, r.Err()
}

// An offerVerdict is the answer to a step.
type offerVerdict uint8

const (
	offerIsOver   offerVerdict = iota // The server has all that it wants of the copy.
	offerGoesOn                       // It waits for the next chunk.
	offerIsBroken                     // It has had chunks of another offer, so this one must begin again.
)

func (h *host) offerOrphans() {
	for h.ctx.Err() == nil {
		hasRest := false
		for i := range h.parts {
			hasRest = h.offerOrphan(&h.parts[i]) != nil || hasRest
		}
		h.routesChanged.notify() // A handover may be waiting for the last one.
		if hasRest {
			sleep(h.ctx, refillPause/2+randomPause(), nil)
			continue
		}
		select {
		case <-h.orphansCame:
		case <-h.ctx.Done():
		}
	}
}

var errOfferBroken = errors.New("the server has taken another offer meanwhile")

// offerOrphan returns nil once a part has no orphan.
func (h *host) offerOrphan(p *part) error {
	p.mu.Lock()
	o := p.orphan
	p.mu.Unlock()
	if o == nil {
		return nil
	}
	step := offerStep{from: h.self, term: o.term, history: o.copy.History}
	verdict, err := h.offer(p, &step)
	if err == nil && verdict == offerGoesOn {
		snapshot := o.copy.Snapshot(instantOf(h.now()))
		step.size = len(snapshot)
		for ; err == nil && verdict == offerGoesOn && step.offset < step.size; step.offset += len(step.chunk) {
			step.chunk = snapshot[step.offset:min(step.offset+chunkBytes, step.size)]
			verdict, err = h.offer(p, &step)
		}
	}
	if err != nil || verdict != offerIsOver {
		return errors.Join(err, errOfferBroken)
	}
	p.mu.Lock()
	defer p.unlock()
	if p.orphan == o {
		p.orphan = nil
	}
	return nil
}

func (h *host) offer(p *part, step *offerStep) (offerVerdict, error) {
	answer, err := h.caller.call(h.ctx, &call{part: p.index, op: opOffer, payload: step.encode()}, changesNothing)
	if err != nil {
		return offerIsBroken, err
	}
	r := wire.NewReader(answer)
	return offerVerdict(r.Below(int(offerIsBroken) + 1)), r.Err()
}

// An incomingOffer is the beginning of a snapshot that a server is being offered.
type incomingOffer struct {
	from     plan.Process
	snapshot []byte
	heard    time.Time
}

// takeOffer returns the reply to a step, or nil if the term has ended meanwhile.
func (p *part) takeOffer(c *pendingCall, now time.Time) []byte {
	verdict := func(v offerVerdict) []byte { return reply(statusDone, []byte{byte(v)}) }
	step, err := readOfferStep(c.payload)
	isOfAnother := p.offer.from != step.from && p.offer.snapshot != nil && now.Sub(p.offer.heard) < longestCall
	switch {
	case err != nil:
		return refusal(statusNotApplied, err.Error())
	case !p.wants(&step, instantOf(now)):
		if !isOfAnother {
			p.offer = incomingOffer{}
		}
		return verdict(offerIsOver)
	case p.host.mode == evicting:
		p.clear(step.history)
		return verdict(offerIsOver)
	case isOfAnother:
		return verdict(offerIsBroken)
	case len(step.chunk) == 0:
		p.offer = incomingOffer{}
		return verdict(offerGoesOn)
	case step.offset != len(p.offer.snapshot):
		return verdict(offerIsBroken)
	}
	p.offer = incomingOffer{from: step.from, snapshot: append(p.offer.snapshot, step.chunk...), heard: now}
	if len(p.offer.snapshot) < step.size {
		return verdict(offerGoesOn)
	}
	theirs, err := store.ReadSnapshot(p.offer.snapshot, instantOf(now))
	p.offer = incomingOffer{}
	if err != nil {
		return refusal(statusNotApplied, err.Error())
	}
	if !p.adopt(c, &step, theirs, now) {
		return nil
	}
	return verdict(offerIsOver)
}

// wants reports whether an offered copy has anything that this one lacks. In a strict table, only
// a lost copy can, because any other is behind.
func (p *part) wants(step *offerStep, now store.Instant) bool {
	if p.host.mode != evicting && p.copy.IsLostCopy(step.from, step.term, now) {
		return true
	}
	return p.host.mode != strict && !p.copy.History.Covers(step.history)
}

// clear empties the part of a cache, whose keys the other side of a partition may have changed.
func (p *part) clear(theirs store.History) {
	other := &store.Copy{History: theirs}
	p.copy.Entries = store.Entries{}
	p.copy.NoteMerge(other, p.copy.After(other, p.term))
	p.refillAll()
}

// adopt takes what the copy lacks of another. It reports false if the term has ended meanwhile.
func (p *part) adopt(c *pendingCall, step *offerStep, theirs *store.Copy, now time.Time) bool {
	at := instantOf(now)
	merged, position, mode := p.copy.Clone(), p.copy.After(theirs, p.term), p.host.mode
	isStillServing := p.outside(c, now, func() {
		if mode == strict {
			merged.Restore(theirs)
		} else {
			merged.Merge(theirs, position, p.host.combine)
		}
	})
	if !isStillServing {
		return false
	}
	if merged.IsLostCopy(step.from, step.term, at) {
		merged.Gap = theirs.Gap
	}
	merged.Broken = at
	merged.NoteMerge(theirs, position)
	p.copy = merged
	p.refillAll()
	return true
}
