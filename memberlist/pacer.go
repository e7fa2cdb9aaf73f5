package memberlist

import (
	"cmp"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A pacer leaves out the pings that would do harm. The core sends more than an original: it repeats
// them against loss, and adds them to suspicions and goodbyes. But each costs two writes, and an
// original handles nothing else while it answers. So where a member or a transport is slow, they
// would only make late acks later still.
type pacer struct {
	host   host
	pings  *pings
	clock  func() swim.Instant
	health *int

	period, roundTrip time.Duration // of the core
	round             time.Duration // of gossip; 0 if there is none
}

// isFutile reports whether a packet repeats a request while the transport is busy, or belongs to an
// indirect ping that cannot be back in time.
func (p *pacer) isFutile(h *header) bool {
	isIndirect := h.Message == swim.MessagePingReq || h.Message == swim.MessageIndirectPing || h.Message == swim.MessageNack
	if !isIndirect && h.Message != swim.MessagePing {
		return false
	}
	isBusy, took := p.host.probing()
	if isIndirect && 4*took > (p.period-p.roundTrip)*time.Duration(1+*p.health) { // four writes follow each other
		return true
	}
	return isBusy && p.pings.repeats(h)
}

// allowNotice reports whether a suspicion may come with a ping, and notes that it does.
func (p *pacer) allowNotice(to *peer) bool {
	now := p.clock()
	if to.noticed != 0 && now.Sub(to.noticed) < max(p.period, 2*to.lag) {
		return false
	}
	to.noticed = now
	return true
}

// isSlow reports whether a ping to a member and its ack take a noticeable part of a probe, or
// longer than gossip.
func (p *pacer) isSlow(to *peer) bool {
	_, took := p.host.probing()
	return to.lag > min(p.roundTrip/2, cmp.Or(p.round, p.period)) || 2*took > p.roundTrip/8
}

// slowPeriods is for how many probe intervals a slow ack counts.
const slowPeriods = 10

// noteLag makes the core probe as an original does, without neighbours and witnesses, while acks
// are slow.
func (b *bridge) noteLag(lag time.Duration) {
	if lag <= b.core.Config().RoundTrip/2 {
		return
	}
	wasSlow := b.slowAck != 0
	if b.slowAck = b.out.Now(); !wasSlow {
		b.checkLag()
	}
}

func (b *bridge) checkLag() {
	if left := slowPeriods*b.core.Config().Period - b.out.Now().Sub(b.slowAck); left > 0 {
		b.after(left, b.checkLag)
	} else {
		b.slowAck = 0
	}
	b.fitSettings()
	b.flush()
}
