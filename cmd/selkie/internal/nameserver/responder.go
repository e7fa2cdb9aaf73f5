package nameserver

import (
	"net/netip"
	"strings"

	"github.com/miekg/dns"
)

const (
	// ttl is the seconds for which any answer may be cached, also a negative one.
	ttl = 1
	// maxDatagram is the most bytes of an answer over UDP with EDNS. Every IPv6 path carries that.
	maxDatagram = 1232

	// These are the least bytes of the header, and of records whose name is compressed.
	headerSize, sizeOfA, sizeOfAAAA, sizeOfSRV = 12, 16, 28, 18 + len("1-1-1-1.addr.")
)

// A responder makes the answers for one domain.
type responder struct {
	domain string // in lower case, with a final dot
	known  *directory
}

func newResponder(domain string, known *directory) *responder {
	return &responder{dns.CanonicalName(domain), known}
}

// answer returns the answer to a message.
func (r *responder) answer(question *dns.Msg, isStream bool) *dns.Msg {
	m := new(dns.Msg).SetReply(question)
	room, edns := dns.MinMsgSize, question.IsEdns0()
	if edns != nil {
		room = min(max(room, int(edns.UDPSize())), maxDatagram)
		m.SetEdns0(maxDatagram, edns.Do())
	}
	if isStream {
		room = dns.MaxMsgSize
	}
	switch {
	case len(question.Question) != 1:
		m.Rcode = dns.RcodeFormatError
	case question.Opcode != dns.OpcodeQuery:
		m.Rcode = dns.RcodeNotImplemented
	case edns != nil && edns.Version() != 0:
		m.Rcode = dns.RcodeBadVers
	default:
		m.Rcode = r.fill(m, question.Question[0], room)
	}
	return m
}

// fill adds the records that answer a question, and returns the code.
func (r *responder) fill(m *dns.Msg, q dns.Question, room int) (code int) {
	labels, isOurs := r.labelsOf(q.Name)
	if !isOurs || q.Qclass != dns.ClassINET || q.Qtype == dns.TypeAXFR || q.Qtype == dns.TypeIXFR {
		return dns.RcodeRefused
	}
	l := r.known.current()
	if l == nil {
		return dns.RcodeServerFailure // an isolated member must not say that everything is gone
	}
	m.Authoritative = true
	n := parseName(labels)
	total := r.addRecords(m, q, n, l, room-headerSize-len(q.Name))
	if total == 0 {
		m.Ns = []dns.RR{r.soa()}
	}
	m.Truncate(room)
	m.Truncated = len(m.Answer) < total // a client can ask for the addresses of SRV records (RFC 2181, section 9)
	if n.form == formNone {
		return dns.RcodeNameError
	}
	return dns.RcodeSuccess
}

// labelsOf returns the part of a name before the domain, in lower case.
func (r *responder) labelsOf(name string) (labels string, isOurs bool) {
	labels, isOurs = strings.CutSuffix(strings.ToLower(name), r.domain)
	if labels == "" {
		return "", isOurs
	}
	labels, hasDot := strings.CutSuffix(labels, ".")
	escapes := len(labels) - len(strings.TrimRight(labels, `\`))
	return labels, isOurs && hasDot && escapes%2 == 0
}

// addRecords adds no fewer records than fit, and returns how many there are.
func (r *responder) addRecords(m *dns.Msg, q dns.Question, n name, l *listing, room int) (total int) {
	u := l.services[n.service]
	if n.form == formHost && l.hosts[n.host] {
		if n.host.Is4() {
			u.v4 = []netip.Addr{n.host}
		} else {
			u.v6 = []netip.Addr{n.host}
		}
	}
	asks := func(kind uint16) bool { return q.Qtype == kind || q.Qtype == dns.TypeANY } // gets one type (RFC 8482)
	switch {
	case n.form == formApex && asks(dns.TypeSOA):
		m.Answer = []dns.RR{r.soa()}
		return 1
	case n.form == formPorts && asks(dns.TypeSRV):
		r.addPorts(m, q.Name, draw(u.endpoints, room/(sizeOfSRV+len(r.domain))))
		return len(u.endpoints)
	case n.form == formPorts:
	case asks(dns.TypeA) && len(u.v4) > 0:
		addAddresses(m, q.Name, draw(u.v4, room/sizeOfA))
		return len(u.v4)
	case asks(dns.TypeAAAA):
		addAddresses(m, q.Name, draw(u.v6, room/sizeOfAAAA))
		return len(u.v6)
	}
	return 0
}

func addAddresses(m *dns.Msg, name string, ips []netip.Addr) {
	for _, ip := range ips {
		m.Answer = append(m.Answer, addressRecord(name, ip))
	}
}

// addPorts adds SRV records, and the addresses of their targets.
func (r *responder) addPorts(m *dns.Msg, name string, endpoints []netip.AddrPort) {
	added := make(map[netip.Addr]bool, len(endpoints))
	for _, at := range endpoints {
		target := hostLabel(at.Addr()) + ".addr." + r.domain
		// HAProxy gives no work to a weight of 0.
		m.Answer = append(m.Answer, &dns.SRV{Hdr: header(name, dns.TypeSRV), Priority: 1, Weight: 1, Port: at.Port(), Target: target})
		if !added[at.Addr()] {
			added[at.Addr()] = true
			m.Extra = append(m.Extra, addressRecord(target, at.Addr()))
		}
	}
}

func addressRecord(name string, ip netip.Addr) dns.RR {
	if ip.Is4() {
		return &dns.A{Hdr: header(name, dns.TypeA), A: ip.AsSlice()}
	}
	return &dns.AAAA{Hdr: header(name, dns.TypeAAAA), AAAA: ip.AsSlice()}
}

// soa has the time for which negative answers are cached. Its other numbers are for transfers, which are refused.
func (r *responder) soa() dns.RR {
	return &dns.SOA{
		Hdr: header(r.domain, dns.TypeSOA), Ns: r.domain, Mbox: "hostmaster." + r.domain,
		Serial: 1, Refresh: 3600, Retry: 600, Expire: 86400, Minttl: ttl,
	}
}

func header(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: ttl}
}
