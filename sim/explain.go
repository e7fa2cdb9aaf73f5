package sim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// Explain explains a violation in a few lines of text, the oldest event first. It follows
// the node's record of the member concerned: which packet changed it last, why the sender
// of that packet knew, and so on, back to the first cause. The recorder must have
// recorded the run.
func (r *Recorder) Explain(v Violation) string {
	s := &explanation{r: r, lines: map[int]string{}, nodes: map[uint32]bool{v.Node: true}, impairments: map[string]bool{}}
	end := r.whenBroken(v)
	root := r.lastChange(v.Node, v.About, end)
	if root >= 0 {
		s.nodes[v.About] = true
		s.change(root)
		s.change(r.origin(v.Node, v.About, root))
		s.change(r.origin(v.Node, v.About, root-1))
		s.context(end)
	}
	s.lastStep(v.Node, end, root < 0)
	return s.text(v)
}

// An explanation collects the events that belong to a violation.
type explanation struct {
	r           *Recorder
	lines       map[int]string  // by event
	nodes       map[uint32]bool // nodes whose starts and pauses are included
	impairments map[string]bool // impairments that lost packets
	chain       int             // changes followed so far
	p           swim.Packet[ID]
}

// Limits that keep an explanation readable.
const (
	maxChain    = 48 // changes that are followed
	maxLastStep = 12 // events of the last step
)

// add adds a line about an event, unless it has one.
func (s *explanation) add(event int, format string, args ...any) {
	if s.lines[event] == "" {
		s.lines[event] = fmt.Sprintf(format, args...)
	}
}

func (s *explanation) text(v Violation) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v\n", v)
	if s.r.left > 0 {
		fmt.Fprintf(&b, "(%d earlier events were left out)\n", s.r.left)
	}
	for _, event := range slices.Sorted(maps.Keys(s.lines)) {
		at := s.r.line(event)
		fmt.Fprintf(&b, "%11.6fs %7d  %s\n", time.Duration(at.at).Seconds(), at.step, s.lines[event])
	}
	return b.String()
}

// change adds a change and its cause.
func (s *explanation) change(number int) {
	if number < 0 || s.lines[number] != "" || s.chain == maxChain {
		return
	}
	s.chain++
	e := s.r.Event(number)
	about := e.Change.About()
	s.nodes[e.Node] = true
	s.add(number, "node %d: %v, %s", e.Node, e.Change, s.why(number, &e, about))
	if c := &e.Change; c.Knew && c.Before.State == swim.Suspect && !c.corroborates() {
		s.suspicion(e.Node, about, number-1)
	}
}

// suspicion adds the beginning of a suspicion and its second accuser. A member is
// declared down only with two accusers.
func (s *explanation) suspicion(node, about uint32, most int) {
	began := s.r.origin(node, about, most)
	s.change(began)
	for i := began; i >= 0 && i <= most; i++ {
		l := s.r.line(i)
		if l.kind != EventChange || l.node != node {
			continue
		}
		c := s.r.Event(i).Change
		if c.About() != about || len(c.After.By) < 2 {
			continue
		}
		s.change(i)
		for _, accuser := range c.After.By {
			if !slices.Contains(c.Before.By, accuser) && accuser.Node != node {
				s.change(s.r.accusation(accuser, about, i))
			}
		}
		return
	}
}

// why returns the cause of a change, and adds the events that led to it.
func (s *explanation) why(number int, e *Event, about uint32) string {
	at := s.r.input(number)
	if at < 0 {
		return "without an input"
	}
	in := s.r.Event(at)
	switch in.Kind {
	case EventReceive:
		return s.heard(at, &in, about, e.Change.corroborates())
	case EventTimer:
		return s.due(at, &in, e, about)
	}
	if about == e.Node && !e.Change.Knew {
		return "because the process started"
	}
	if in.Text != "" {
		return "because it " + in.Text
	}
	return "because its owner called it"
}

// due returns what a timer event decided about a member.
func (s *explanation) due(at int, in, e *Event, about uint32) string {
	switch {
	case in.Timer.Kind == swim.TimerProbe && about != e.Node:
		return fmt.Sprintf("because its probe%s failed", s.probe(at, in.Node, about))
	case in.Timer.Kind == swim.TimerNack && about != e.Node:
		return s.relayed(at, in.Node, about)
	case in.Timer.Kind == swim.TimerSuspicion && e.Change.UnconfirmedNow:
		return "because the suspicion timeout expired with a single accuser"
	case in.Timer.Kind == swim.TimerSuspicion:
		return "because the suspicion timeout expired"
	case in.Timer.Kind == swim.TimerForget:
		return "because it was remembered for long enough"
	}
	return "by its timer event " + in.Timer.String()
}

// heard returns which packet changed a record. It adds the reason why its sender knew,
// unless the packet only confirmed the record.
func (s *explanation) heard(at int, in *Event, about uint32, corroborated bool) string {
	if read(in.Data, &s.p) != nil {
		return "from a malformed packet"
	}
	h := s.p.Header
	what := ""
	for _, u := range s.p.Updates {
		if u.ID.Node == about {
			what = u.String()
		}
	}
	switch {
	case what != "":
	case h.Src.Node == about:
		what = "itself"
	case h.Message == swim.MessageTurnUndead && h.About.Node == about:
		what = h.String()
	}
	sent, isIntact := s.r.sent(at, in)
	if sent < 0 {
		return fmt.Sprintf("from a %v that %d never sent", h.Message, in.Peer)
	}
	if was := s.r.Event(sent); !isIntact {
		return fmt.Sprintf("from what %d sent as: %s, and was damaged on its way", in.Peer, message(&was, &s.p))
	}
	if what == "" {
		return fmt.Sprintf("on a %v of %d that does not mention it", h.Message, in.Peer)
	}
	if from := s.r.origin(in.Peer, about, s.r.inputEnd(sent)); !corroborated {
		s.change(from)
	}
	if line := s.r.line(sent); in.At.Sub(line.at) > time.Second {
		return fmt.Sprintf("told by %d (%v: %s), sent %v before", in.Peer, h.Message, what, in.At.Sub(line.at))
	}
	return fmt.Sprintf("told by %d (%v: %s)", in.Peer, h.Message, what)
}

// relayed adds a failed probe that a relay carried out for another member.
func (s *explanation) relayed(at int, relay, target uint32) string {
	for i := at; i <= s.r.inputEnd(at); i++ {
		e := s.r.Event(i)
		if e.Kind == EventSend && e.Node == relay && read(e.Data, &s.p) == nil && s.p.Header.Message == swim.MessageNack && s.p.Header.About.Node == target {
			return fmt.Sprintf("because the probe%s of %d failed here too", s.probe(at, e.Peer, target), e.Peer)
		}
	}
	return "because a relayed probe failed"
}

// probe adds the packets of a failed probe, and returns its number as text.
func (s *explanation) probe(judged int, prober, target uint32) string {
	ping := s.r.lastPing(prober, target, judged, &s.p)
	if ping < 0 {
		return ""
	}
	n := s.p.Header.Number
	var asked []int // ping-reqs that arrived
	for i := ping; i < judged; i++ {
		l := s.r.line(i)
		if l.kind != EventSend && l.kind != EventLost {
			continue
		}
		if e := s.r.Event(i); read(e.Data, &s.p) == nil && ofProbe(&s.p.Header, &e, n, prober, target) {
			if _, wasSent := s.r.sent(i, &e); e.Kind == EventLost && wasSent {
				continue // its loss was added with the event of sending it
			}
			s.packet(i, &e, &asked)
		}
	}
	for _, i := range asked {
		e := s.r.Event(i)
		s.add(i, "node %d: ping-req #%d of %d to %d %s, but caused no ping", e.Node, n, target, e.Peer, s.fate(i, &e))
	}
	return fmt.Sprintf(" #%d", n)
}

// packet adds a packet of a probe. It skips requests to relays that did send a ping.
func (s *explanation) packet(number int, e *Event, asked *[]int) {
	h, fate := s.p.Header, s.fate(number, e)
	switch {
	case h.Message == swim.MessagePingReq && strings.HasPrefix(fate, "arrived"):
		*asked = append(*asked, number)
		return
	case h.Message == swim.MessageIndirectPing:
		*asked = slices.DeleteFunc(*asked, func(i int) bool { return s.r.line(i).peer == e.Node })
		s.add(number, "node %d: indirect-ping #%d for %v to %d %s", e.Node, h.Number, h.About, e.Peer, fate)
		return
	}
	s.add(number, "node %d: %v to %d %s", e.Node, h, e.Peer, fate)
}

// ofProbe reports whether a packet belongs to a probe.
func ofProbe(h *swim.Header[ID], e *Event, number, prober, target uint32) bool {
	if h.Number != number {
		return false
	}
	switch h.Message {
	case swim.MessagePing:
		return e.Node == prober && e.Peer == target
	case swim.MessageAck:
		return e.Node == target && e.Peer == prober
	case swim.MessagePingReq:
		return e.Node == prober && h.About.Node == target
	case swim.MessageForwardedAck, swim.MessageNack:
		return e.Peer == prober && h.About.Node == target
	case swim.MessageIndirectPing:
		return e.Peer == target && h.About.Node == prober
	case swim.MessageIndirectAck:
		return e.Node == target && h.About.Node == prober
	}
	return false
}

// fate returns whether a packet arrived, and if not, why.
func (s *explanation) fate(number int, e *Event) string {
	if e.Kind == EventLost {
		return s.lost(e)
	}
	for i := number + 1; i < s.r.Len(); i++ {
		l := s.r.line(i)
		if l.cause != e.Step || l.kind != EventReceive && l.kind != EventLost {
			continue
		}
		switch got := s.r.Event(i); {
		case !got.sameFlight(e):
		case got.Kind == EventLost:
			return s.lost(&got)
		default:
			return fmt.Sprintf("arrived after %v%s", got.At.Sub(e.At).Round(10*time.Microsecond), s.r.dropped(i))
		}
	}
	return "never arrived"
}

func (s *explanation) lost(e *Event) string {
	s.impairments[e.By] = true
	return "was lost: " + whyLost(e)
}

// sameFlight reports whether two events are about the same packet.
func (e *Event) sameFlight(sent *Event) bool {
	from, to := e.ends()
	return from == sent.Node && to == sent.Peer && bytes.Equal(e.Data, sent.Data)
}

// context adds the starts and pauses of the nodes in the explanation, and the faults that
// lost their packets.
func (s *explanation) context(end int) {
	first := end
	for event := range s.lines {
		first = min(first, event)
	}
	stopped := map[uint32]int{}
	for i := range end + 1 {
		l := s.r.line(i)
		if l.kind == EventFault {
			if e := s.r.Event(i); e.By != "" && s.impairments[e.By] {
				s.add(i, "%s", line(&e, &s.p))
			}
		}
		if l.kind > EventResume || !s.nodes[l.node] {
			continue
		}
		if i >= first {
			s.process(i)
			continue
		}
		delete(stopped, l.node)
		if l.kind == EventCrash || l.kind == EventPause {
			stopped[l.node] = i
		}
	}
	for _, i := range slices.Sorted(maps.Values(stopped)) {
		s.process(i)
	}
}

func (s *explanation) process(number int) {
	e := s.r.Event(number)
	s.add(number, "node %d %s", e.Node, describe(&e))
}

// lastStep adds the last events at the node. If there are no other lines, it adds earlier
// steps too.
func (s *explanation) lastStep(node uint32, end int, alone bool) {
	for i, n := end, 0; i >= 0 && n < maxLastStep; i-- {
		l := s.r.line(i)
		if l.step != s.r.line(end).step && !alone {
			return
		}
		if l.kind != EventFault && l.kind != EventBroken && (l.node == node || l.kind == EventReceive && l.peer == node) {
			e := s.r.Event(i)
			s.add(i, "%s", line(&e, &s.p))
			n++
		}
	}
}

// first returns the first event of a step, or of the next one.
func (r *Recorder) first(step uint64) int {
	return sort.Search(r.Len(), func(i int) bool { return r.line(i).step >= step })
}

// whenBroken returns the event of a violation, or the last event before it.
func (r *Recorder) whenBroken(v Violation) int {
	for i := r.first(v.Step); i < r.Len() && r.line(i).step == v.Step; i++ {
		if l := r.line(i); l.kind == EventBroken && r.Event(i).Text == v.String() {
			return i
		}
	}
	return r.first(v.Step+1) - 1
}

// lastChange returns the last change of a record up to an event, or -1.
func (r *Recorder) lastChange(node, about uint32, most int) int {
	for i := most; i >= 0; i-- {
		if l := r.line(i); l.kind == EventChange && l.node == node {
			if c := r.Event(i).Change; c.About() == about {
				return i
			}
		}
	}
	return -1
}

// origin returns the change that gave a record its current state, apart from its
// accusers, or -1.
func (r *Recorder) origin(node, about uint32, most int) int {
	earliest := -1
	for i := r.lastChange(node, about, most); i >= 0; i = r.lastChange(node, about, i-1) {
		if c := r.Event(i).Change; !c.corroborates() {
			return i
		}
		earliest = i
	}
	return earliest
}

// accusation returns the change by which a member's own probe accused another member, or
// -1.
func (r *Recorder) accusation(accuser ID, about uint32, most int) int {
	for i := r.lastChange(accuser.Node, about, most); i >= 0; i = r.lastChange(accuser.Node, about, i-1) {
		c := r.Event(i).Change
		if slices.Contains(c.After.By, accuser) && !slices.Contains(c.Before.By, accuser) {
			return i
		}
	}
	return -1
}

// isInput reports whether an event is an input of a node's core.
func (l *recorded) isInput(node uint32) bool {
	return l.node == node && (l.kind == EventReceive || l.kind == EventTimer || l.kind == EventOwner)
}

// input returns the input that caused an event, or -1.
func (r *Recorder) input(number int) int {
	of := r.line(number)
	for i := number; i >= 0 && r.line(i).step == of.step; i-- {
		if r.line(i).isInput(of.node) {
			return i
		}
	}
	return -1
}

// inputEnd returns the last event of the input.
func (r *Recorder) inputEnd(number int) int {
	of, i := r.line(number), number+1
	for i < r.Len() && r.line(i).step == of.step && !r.line(i).isInput(of.node) {
		i++
	}
	return i - 1
}

// sent returns the event in which a received or lost packet was sent, or -1. For a damaged
// packet it returns a packet of the same step between the same nodes.
func (r *Recorder) sent(number int, in *Event) (event int, isIntact bool) {
	from, to := in.ends()
	damaged := -1
	for i := r.first(in.Cause); i < number && r.line(i).step == in.Cause; i++ {
		if l := r.line(i); l.kind == EventSend && l.node == from && l.peer == to {
			if e := r.Event(i); in.sameFlight(&e) {
				return i, true
			}
			damaged = i
		}
	}
	return damaged, false
}

// dropped returns why the core dropped a received packet. It is empty if the core did
// not.
func (r *Recorder) dropped(number int) string {
	for i := number + 1; i <= r.inputEnd(number); i++ {
		if l := r.line(i); l.kind == EventDrop && l.node == r.line(number).node {
			e := r.Event(i)
			return " and was" + strings.TrimPrefix(describe(&e), ".")
		}
	}
	return ""
}

// lastPing returns the last ping between two nodes before an event, and parses it into p.
func (r *Recorder) lastPing(prober, target uint32, most int, p *swim.Packet[ID]) int {
	for i := most - 1; i >= 0; i-- {
		l := r.line(i)
		if (l.kind == EventSend || l.kind == EventLost) && l.node == prober && l.peer == target &&
			read(r.Event(i).Data, p) == nil && p.Header.Message == swim.MessagePing {
			return i
		}
	}
	return -1
}
