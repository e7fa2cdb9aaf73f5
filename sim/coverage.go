package sim

import (
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// A point is a coverage point: a state that runs should reach now and then. A long
// swarm that never reaches one of them does not test enough.
type point uint8

// pointInfo describes the points, by their numbers.
var pointInfo []CoveragePoint

// newPoint declares a point. Points are numbered in the order of their declarations.
func newPoint(name, text string) point {
	pointInfo = append(pointInfo, CoveragePoint{name, text})
	return point(len(pointInfo) - 1)
}

var (
	coverUp        = newPoint("up", "A member became active.")
	coverActive    = newPoint("active", "A node was no longer alone.")
	coverIdle      = newPoint("idle", "A node lost all others.")
	coverDown      = newPoint("down", "A node declared a member down by itself.")
	coverDownHeard = newPoint("down heard", "A node was told that a member is down.")
	coverLeftHeard = newPoint("left", "A node learnt that a member left.")
	coverRename    = newPoint("rename", "An active member was replaced by its next identity.")
	coverRejoin    = newPoint("rejoin", "A node that was declared down took its next identity.")
	coverConflict  = newPoint("conflict", "A node reported that another process uses its address.")
	coverDefunct   = newPoint("defunct", "A node reported its own end.")
	coverDismissed = newPoint("dismissed", "A node dismissed a member that it only remembered.")
	coverWithdrawn = newPoint("withdrawn", "A node that held a member down reused its identity.")

	coverRenewed      = newPoint("new identity", "A process went on under another identity.")
	coverRenewedAgain = newPoint("renewed again", "A process renewed for the second time or later.")
	coverRenewalWaits = newPoint("renewal waits", "A node knew of a later identity at its address and had to wait.")
	coverRefuted      = newPoint("refuted", "A node raised its incarnation.")
	coverDeclaredDown = newPoint("declared down", "A node learnt that it was declared down.")
	coverLeaves       = newPoint("leaves", "A node left.")
	coverDownForGood  = newPoint("down for good", "A node was down for good.")
	coverReused       = newPoint("reused", "An owner continued with an identity that was down or had left.")
	coverCorrected    = newPoint("corrected", "A member that knew an earlier identity was told the current one.")
	coverIndirectAck  = newPoint("indirect ack", "A forwarded ack was the first answer to a probe.")
	coverConfigured   = newPoint("configured", "A configuration changed while running.")
	coverDistrust     = newPoint("distrust", "Something was damaged or made up.")
	coverTrustAgain   = newPoint("trust again", "The cluster healed after lies or damaged packets.")
	coverGarbage      = newPoint("garbage", "A node was handed bytes from outside.")

	coverAdded                = newPoint("added", "A node learnt of a new member.")
	coverForgotten            = newPoint("forgotten", "A node forgot a member.")
	coverAddedTombstone       = newPoint("added tombstone", "A node learnt of a new member that was down or had left.")
	coverRefuteWon            = newPoint("refute won", "A suspect refuted in time.")
	coverAccusedByUs          = newPoint("accused by us", "A node's own probe made a member suspect.")
	coverAccusedByOthers      = newPoint("accused by others", "A node learnt of a suspicion.")
	coverTwoAccusers          = newPoint("two accusers", "A suspicion had its second accuser.")
	coverThreeAccusers        = newPoint("three accusers", "A suspicion had its third accuser.")
	coverFourAccusers         = newPoint("four accusers", "A suspicion had the maximum of four accusers.")
	coverVerdictHeard         = newPoint("verdict before suspicion", "A node learnt that an alive member is down, which only accuses it.")
	coverVerdict              = newPoint("verdict", "A suspicion timeout expired with two accusers.")
	coverUnconfirmed          = newPoint("unconfirmed down", "A suspicion timeout expired with a single accuser.")
	coverUnconfirmedRefuted   = newPoint("unconfirmed refuted", "A member refuted an unconfirmed down.")
	coverUnconfirmedConfirmed = newPoint("unconfirmed confirmed", "An unconfirmed down found a second accuser.")
	coverLeftWhileSuspect     = newPoint("left while suspect", "A suspect left.")
	coverReclassified         = newPoint("reclassified", "A down member turned out to have left.")
	coverCameBack             = newPoint("came back", "A down member had refuted in time.")
	coverReplaced             = newPoint("replaced", "A later identity replaced the record of an address.")
	coverReplacedDown         = newPoint("replaced down", "A later identity replaced the record of a member that was down or had left.")
	coverReplacedWhileProbed  = newPoint("replaced while probed", "The target of the running probe was replaced.")
	coverContactHealed        = newPoint("contact healed", "A lost member returned by an announce or a feed.")
	coverMetadata             = newPoint("metadata", "A newer version of metadata was learnt.")

	coverPacketFull  = newPoint("packet full", "A packet had no room for an update.")
	coverFeedCut     = newPoint("feed cut", "A feed did not hold all members.")
	coverPayload     = newPoint("payload", "A packet contained a payload.")
	coverPadded      = newPoint("padded", "An announce was padded.")
	coverRelayed     = newPoint("relayed", "A relay sent an indirect ping.")
	coverForwarded   = newPoint("forwarded", "A relay forwarded an ack.")
	coverNack        = newPoint("nack", "A relay sent a nack.")
	coverTurnUndead  = newPoint("turn undead", "A node told another that it is down.")
	coverSuspectTold = newPoint("suspect told", "A packet contained a suspicion of its receiver.")
	coverLeavePing   = newPoint("leave ping", "A leaving node sent a ping.")
	coverEmptyGossip = newPoint("empty gossip", "A gossip contained only its header.")
	coverLateTimer   = newPoint("late event", "A timer event came late.")

	coverChallengeAnswered = newPoint("challenge answered", "A packet was sealed again because its receiver sent a challenge.")
	coverRotated           = newPoint("rotation finished", "The key of a cluster was replaced.")

	coverStreamBroken    = newPoint("stream broken", "A held stream ended without an announcement.")
	coverEarlyVerdict    = newPoint("early verdict", "A member was declared down without a wait for its refutation.")
	coverStrangerDialled = newPoint("stranger dialled", "A member that was never reached was dialled.")

	coverLost = point(len(pointInfo)) // the first of the points for lost packets
)

// lossReasons are the reasons why packets are lost. Each has its own point.
var lossReasons = []string{"cut", "loss", "burst", "too-large", "queue", "checksum", "no-process", "other-cluster", "socket",
	"short", "version", "key", "replay", "forged", "payload", "source", "unknown", "challenge"}

// The last points: one for each reason for which a core drops a packet, then the counters
// of a core.
var (
	coverDrop  = coverLost + point(len(lossReasons))
	coverStats = coverDrop + point(swim.NumDrops)
	numPoints  = int(coverStats) + len(counters)
)

// maxPoints is at least numPoints, see TestCoveragePointsHaveUniqueNames.
const maxPoints = 128

// coverage counts how often each point was reached.
type coverage [maxPoints]uint64

func (m *coverage) hit(at point) { m[at]++ }

// A CoveragePoint describes a coverage point.
type CoveragePoint struct {
	Name string // the key in Result.Coverage
	Text string // what happened, as a sentence
}

// CoveragePoints returns all coverage points in a fixed order. A long swarm should
// reach each of them.
func CoveragePoints() []CoveragePoint {
	all := slices.Clone(pointInfo)
	for _, why := range lossReasons {
		all = append(all, CoveragePoint{"lost " + why, "A packet did not arrive: " + why + "."})
	}
	for d := range swim.NumDrops {
		name := swim.Drop(d).String()
		all = append(all, CoveragePoint{"drop " + name, "A core dropped something: " + name + "."})
	}
	for _, c := range counters {
		all = append(all, CoveragePoint{c.name, c.text})
	}
	return all
}

// counters are the counters of a core that are coverage points.
var counters = []struct {
	name, text string
	of         func(*swim.Stats) uint64
}{
	{"probes failed", "A probe got no answer in time.", func(s *swim.Stats) uint64 { return s.ProbesFailed }},
	{"probes void", "The result of a probe was ignored.", func(s *swim.Stats) uint64 { return s.ProbesVoid }},
	{"refutations", "A core raised its incarnation.", func(s *swim.Stats) uint64 { return s.Refutations }},
	{"renewals", "A core renewed by itself.", func(s *swim.Stats) uint64 { return s.Renewals }},
	{"conflicts", "Another process used the address of a core.", func(s *swim.Stats) uint64 { return s.Conflicts }},
	{"unconfirmed verdicts", "A core declared a member down alone.", func(s *swim.Stats) uint64 { return s.UnconfirmedVerdicts }},
	{"pauses", "A core detected a pause.", func(s *swim.Stats) uint64 { return s.Pauses }},
	{"deaf", "A core delayed a verdict because it got no answers.", func(s *swim.Stats) uint64 { return s.Deaf }},
	{"evicted", "A tombstone was forgotten early.", func(s *swim.Stats) uint64 { return s.Evicted }},
	{"payloads lost", "A payload no longer fit after a change of configuration.", func(s *swim.Stats) uint64 { return s.PayloadsLost }},
	{"handler errors", "The owner's handler refused a payload.", func(s *swim.Stats) uint64 { return s.HandlerErrors }},
}

// sum adds the counters of a core.
func (m *coverage) sum(s swim.Stats) {
	for d, count := range s.Drops {
		m[int(coverDrop)+d] += count
	}
	for i := range counters {
		m[int(coverStats)+i] += counters[i].of(&s)
	}
}

// reached returns how often each point was reached.
func (o *oracle) reached() map[string]int {
	all := o.coverage
	if o.w.Watch {
		for _, n := range o.w.nodes {
			if n.running {
				all.sum(n.core.Stats())
			}
		}
	}
	names := map[string]int{}
	for i, info := range CoveragePoints() {
		if all[i] > 0 {
			names[info.Name] = int(all[i])
		}
	}
	return names
}

// lost records the reason of a lost packet.
func (o *oracle) lost(why string) {
	if i := slices.Index(lossReasons, why); i >= 0 {
		o.coverage.hit(coverLost + point(i))
	}
}

// coverPacket records the points of a written packet.
func (o *oracle) coverPacket(p *swim.Packet[ID]) {
	m, h := &o.coverage, &p.Header
	switch h.Message {
	case swim.MessagePing:
		if h.SrcState == swim.Left {
			m.hit(coverLeavePing)
		}
	case swim.MessageIndirectPing:
		m.hit(coverRelayed)
	case swim.MessageForwardedAck:
		m.hit(coverForwarded)
	case swim.MessageNack:
		m.hit(coverNack)
	case swim.MessageTurnUndead:
		m.hit(coverTurnUndead)
	case swim.MessageAnnounce:
		if p.PadTo > 0 {
			m.hit(coverPadded)
		}
	case swim.MessageGossip:
		if len(p.Updates) == 0 && len(p.Payloads) == 0 {
			m.hit(coverEmptyGossip)
		}
	}
	if len(p.Payloads) > 0 {
		m.hit(coverPayload)
	}
	o.activity.updates += uint64(len(p.Updates))
	for i := range p.Updates {
		u := &p.Updates[i]
		if u.State == swim.Suspect && u.ID == h.Dst {
			m.hit(coverSuspectTold)
		}
		if !u.Sent {
			m.hit(coverPacketFull)
			if h.Message == swim.MessageFeed {
				m.hit(coverFeedCut)
			}
			return
		}
	}
}

// coverNotification records the points of a notification.
func (o *oracle) coverNotification(note *swim.Notification[ID]) {
	switch note.Kind {
	case swim.NotifyUp:
		o.activity.ups++
		o.coverage.hit(coverUp)
	case swim.NotifyDown:
		switch {
		case note.Member.State == swim.Left:
			o.coverage.hit(coverLeftHeard)
		case note.Cause.Gossiped:
			o.coverage.hit(coverDownHeard)
		default:
			o.coverage.hit(coverDown)
		}
	case swim.NotifyRename:
		o.coverage.hit(coverRename)
	case swim.NotifyActive:
		o.coverage.hit(coverActive)
	case swim.NotifyIdle:
		o.coverage.hit(coverIdle)
	case swim.NotifyDefunct:
		o.coverage.hit(coverDefunct)
	case swim.NotifyRejoin:
		o.coverage.hit(coverRejoin)
	case swim.NotifyConflict:
		o.coverage.hit(coverConflict)
	}
}

// coverChange records the points of a changed record.
func (o *oracle) coverChange(n *Node, c *swim.Change[ID]) {
	m, was, now := &o.coverage, &c.Before, &c.After
	switch {
	case !c.Knows:
		m.hit(coverForgotten)
	case !c.Knew:
		m.hit(coverAdded)
		if !now.State.Active() {
			m.hit(coverAddedTombstone)
		}
	case was.ID != now.ID:
		m.hit(coverReplaced)
		if !was.State.Active() {
			m.hit(coverReplacedDown)
		}
		if p := &n.seen.probe; p.on && p.target == was.ID {
			m.hit(coverReplacedWhileProbed)
		}
	default:
		o.coverStateChange(c)
	}
	if c.Knew && c.Knows && now.Metadata > was.Metadata && was.ID == now.ID {
		m.hit(coverMetadata)
	}
	gone := c.Knew && (was.State == swim.Down || c.UnconfirmedBefore)
	if gone && c.Knows && now.State == swim.Alive && (o.in.header.Message == swim.MessageAnnounce || o.in.header.Message == swim.MessageFeed) && o.in.read {
		m.hit(coverContactHealed)
	}
}

// coverStateChange records the points of a changed state of one identity.
func (o *oracle) coverStateChange(c *swim.Change[ID]) {
	m, was, now := &o.coverage, &c.Before, &c.After
	switch {
	case c.UnconfirmedBefore && now.State == swim.Alive:
		m.hit(coverUnconfirmedRefuted)
	case c.UnconfirmedBefore && now.State == swim.Down:
		m.hit(coverUnconfirmedConfirmed)
	case c.UnconfirmedNow && !c.UnconfirmedBefore:
		m.hit(coverUnconfirmed)
	case was.State == swim.Suspect && now.State == swim.Alive:
		m.hit(coverRefuteWon)
	case was.State == swim.Suspect && now.State == swim.Left:
		m.hit(coverLeftWhileSuspect)
	case was.State == swim.Down && now.State == swim.Left:
		m.hit(coverReclassified)
	case was.State == swim.Down && now.State.Active():
		m.hit(coverCameBack)
	case was.State == swim.Suspect && now.State == swim.Down && o.in.kind == inputTimer:
		m.hit(coverVerdict)
	case was.State == swim.Alive && now.State == swim.Suspect:
		switch {
		case o.in.kind == inputTimer:
			m.hit(coverAccusedByUs)
		case len(now.By) > 1:
			m.hit(coverVerdictHeard)
		default:
			m.hit(coverAccusedByOthers)
		}
	}
	if now.State == swim.Suspect && len(now.By) > len(was.By) && len(now.By) > 1 {
		m.hit([...]point{2: coverTwoAccusers, coverThreeAccusers, coverFourAccusers}[len(now.By)])
	}
}
