package reach

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// A Report describes each broken path and a possible remedy. A field is empty if there is no such
// problem.
type Report struct {
	Unreachable, Datagrams, Streams string
}

// A Self has our own addresses.
type Self struct {
	Advertised, Bound netip.AddrPort
	OnlyTCP           bool // Datagrams travel over TCP connections.
}

// protocols returns "TCP" for a TCP-only transport, and otherwise "UDP" and "TCP" joined by the
// given conjunction.
func (s Self) protocols(and string) string {
	if s.OnlyTCP {
		return "TCP"
	}
	return "UDP " + and + " TCP"
}

const advertise = "--advertise or Config.Advertise"

// Report explains the broken paths.
func (m *Monitor) Report(self Self) Report {
	switch {
	case m.isDeaf(), self.OnlyTCP && m.paths[DialIn].isBroken(): // Datagrams may come back over our own connections.
		return Report{Unreachable: self.deaf(m.paths[DialIn].trials)}
	case m.isMute():
		return Report{Unreachable: self.mute(m.paths[Echo].trials)}
	}
	var r Report
	echo, dial := &m.paths[Echo], &m.paths[Dial]
	switch in := &m.paths[DatagramsIn]; {
	case in.isBroken() && echo.isBroken():
		r.Datagrams = fmt.Sprintf("UDP datagrams of %s do not arrive at %v: %s", names(in.trials), self.Advertised, self.open("UDP", in.trials))
	case in.isBroken():
		r.Datagrams = fmt.Sprintf("UDP datagrams of %s arrive at %v only as answers to ours: %s",
			names(in.trials), self.Advertised, self.open("UDP", in.trials)+", from any source port")
	case echo.isBroken():
		r.Datagrams = self.unanswered(echo.trials, dial.isBroken())
	}
	var streams []string
	if in := &m.paths[DialIn]; in.isBroken() {
		streams = append(streams, self.undialled(in.trials))
	}
	if dial.isBroken() {
		const remedy = "let TCP out of this machine, and open the port there for incoming TCP"
		streams = append(streams, "our TCP connections to "+names(dial.trials)+" "+dialFailure(dial.trials[0].Outcomes[Dial], remedy))
	}
	switch r.Streams = strings.Join(streams, "; also, "); {
	case r.Datagrams == "":
		return r
	case !self.OnlyTCP:
		r.Datagrams += "; if the network has no UDP, run all members with --transport tcp or package transport/tcp"
	case r.Streams != "":
		r.Datagrams = "" // The datagrams fail for the same reason as the streams.
	default:
		r.Datagrams = "short connections work, but those that carry datagrams do not: look for a proxy or a firewall that ends them"
	}
	return r
}

// deaf explains why nothing arrives at the advertised address.
func (s Self) deaf(trials []Trial) string {
	at, t := s.Advertised.Addr(), trials[0]
	text := fmt.Sprintf("%s cannot reach this member at its advertised address %v, by %s: ", names(trials), s.Advertised, s.protocols("or"))
	switch isElsewhere := t.Seen.IsValid() && t.Seen != at.WithZone(""); {
	case at.IsLoopback() && isElsewhere && !t.Seen.IsLoopback():
		return text + fmt.Sprintf("that is a loopback address, which only this machine reaches; advertise one such as %v (%s)", t.Seen, advertise)
	case t.Outcomes[DialIn] == Misled:
		return text + fmt.Sprintf("another member answers there; give each its own (%s)", advertise)
	case t.Outcomes[DialIn] == Unanswered:
		return text + fmt.Sprintf("a proxy or another program accepts connections there, and passes none on; "+
			"forward %s to %v, or correct the address (%s)", s.protocols("and"), s.Bound, advertise)
	case isElsewhere:
		return text + fmt.Sprintf("our connections come from %v; correct the address (%s), or forward and open its port", t.Seen, advertise)
	case s.Advertised.Port() != s.Bound.Port():
		return text + fmt.Sprintf("this member listens at port %d; correct the address (%s), or forward and open its port", s.Bound.Port(), advertise)
	}
	return text + s.open(s.protocols("and"), trials)
}

// mute explains why others have declared us down, although we hear them.
func (s Self) mute(trials []Trial) string {
	text := fmt.Sprintf("packets of %s arrive, but nothing gets back to them: ", names(trials))
	switch {
	case trials[0].Outcomes[Dial] != Unanswered:
		return text + "let " + s.protocols("and") + " out of this machine, and look at its routes"
	case s.OnlyTCP:
		return text + "connections are accepted there and then refused, so look at the problems of certificates, compare the keys, or look for a proxy"
	}
	return text + lacksKey
}

const lacksKey = "connections are accepted there and then refused, so compare the keys ('selkie keys list'), or look for a proxy"

// open returns the advice for blocked incoming UDP or TCP traffic.
func (s Self) open(protocol string, trials []Trial) string {
	text := fmt.Sprintf("open port %d for incoming %s", s.Advertised.Port(), protocol)
	if s.Advertised.Port() != s.Bound.Port() || (s.Advertised.Addr() != s.Bound.Addr() && !s.Bound.Addr().IsUnspecified()) {
		text += fmt.Sprintf(" and forward it to %v", s.Bound)
	}
	if len(trials) == 1 {
		text += ", or let it out of that member's machine"
	}
	return text
}

// unanswered explains why our datagrams get no answer, although theirs may arrive.
func (s Self) unanswered(trials []Trial, noStreams bool) string {
	text := fmt.Sprintf("our UDP datagrams to %s get no answer: ", names(trials))
	switch {
	case trials[0].Outcomes[Dial] == Unanswered && !trials[0].HasAnswered:
		return text + lacksKey
	case noStreams:
		return text + "nothing reaches that address, although a member is alive there; correct what it advertises (" + advertise +
			"), open its port, or let UDP and TCP out of this machine"
	case trials[0].Outcomes[DatagramsIn] == Works:
		return text + "let UDP out of this machine, and open the port there for incoming UDP"
	}
	return text + fmt.Sprintf("open UDP in both directions, and check that others reach the advertised address %v (%s)", s.Advertised, advertise)
}

// undialled explains why incoming TCP connections fail.
func (s Self) undialled(trials []Trial) string {
	text := fmt.Sprintf("TCP connections of %s to %v ", names(trials), s.Advertised)
	if outcome := trials[0].Outcomes[DialIn]; outcome != Unanswered {
		return text + dialFailure(outcome, s.open("TCP", trials))
	}
	return text + "are accepted, but do not get to this member: take the port out of the proxy or service mesh, or forward it to " + s.Bound.String()
}

// dialFailure ends a sentence about TCP connections that have failed. ifBlocked is the remedy if
// they did not open.
func dialFailure(outcome Outcome, ifBlocked string) string {
	switch outcome {
	case Unanswered:
		return "are accepted, but no member answers: take the port out of the proxy or service mesh, or look for another key there"
	case Misled:
		return "lead to another member: give each an address of its own (" + advertise + ")"
	case Refused:
		return "are refused: " + ifBlocked
	default:
		return "time out: " + ifBlocked
	}
}

// names lists the witnesses in an order that does not depend on the round.
func names(trials []Trial) string {
	var all []string
	for _, t := range trials[:min(len(trials), Witnesses)] {
		all = append(all, t.ID.Addr().String())
	}
	slices.Sort(all)
	last := len(all) - 1
	if last == 0 {
		return all[0]
	}
	return strings.Join(all[:last], ", ") + " and " + all[last]
}
