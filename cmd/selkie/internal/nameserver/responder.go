package nameserver

import (
	"net/netip"
	"strings"

	"github.com/miekg/dns"

	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/servicetag"
)

const (
	// ttl is the seconds for which any answer may be cached, also a negative one.
	ttl = 1
	// maxDatagram is the most bytes of an answer over UDP with EDNS. Every IPv6 path carries that.
	maxDatagram = 1232

	// These are the bytes of records whose name is compressed. That of an SRV record lacks its
	// target, which is not.
	sizeOfA, sizeOfAAAA, sizeOfSRV = 16, 28, 19

	// serverLabels is the name of this server within the domain. No service or address can have it.
	serverLabels = "ns.addr"
)

// A responder makes the answers for one domain.
type responder struct {
	domain string // in lower case, with a final dot
	known  *directory
	// ip is the address of the server. If it is unspecified, the NS record leads to that of the
	// member.
	ip netip.Addr
	// onStale is called for each answer about a service that has stale endpoints, unless it is nil.
	onStale func(why string)
}

func newResponder(domain string, known *directory) *responder {
	return &responder{domain: dns.CanonicalName(domain), known: known}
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
	n := parseName(labels)
	found, isKnown := r.known.find(n, n.form == formPorts || q.Qtype == dns.TypeSRV)
	if !isKnown {
		return dns.RcodeServerFailure // "I do not know" must not read as "there is nothing"
	}
	if found.isStale && r.onStale != nil {
		r.onStale(describe.ExplainStale([]string{n.service}))
	}
	m.Authoritative = true
	total := r.addRecords(m, q, n, found, room-m.Len())
	if total == 0 {
		m.Ns = []dns.RR{r.soa()}
	}
	if opt := m.IsEdns0(); opt != nil { // HAProxy reads no address that follows this record
		m.Extra = append(m.Extra[1:], opt)
	}
	m.Truncate(room)
	m.Truncated = len(m.Answer) < total // a client can ask for the addresses of SRV records (RFC 2181, section 9)
	// musl ends its search list at an empty answer. The parents of targets and members exist even
	// without such a service.
	if n.form == formNone || !found.isListed && labels != "addr" && labels != memberLabel {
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
func (r *responder) addRecords(m *dns.Msg, q dns.Question, n name, u finding, room int) (total int) {
	if n.form == formServer {
		if n.host = r.ip; !r.ip.IsValid() || r.ip.IsUnspecified() {
			n.host = u.self
		}
		if n.host.IsValid() {
			u.usable = recordsOfHost(n.host)
		}
	}
	asks := func(kind uint16) bool { return q.Qtype == kind || q.Qtype == dns.TypeANY } // gets one type (RFC 8482)
	switch {
	case n.form == formApex && asks(dns.TypeSOA):
		m.Answer = []dns.RR{r.soa()}
		return 1
	case n.form == formApex && asks(dns.TypeNS):
		m.Answer = []dns.RR{&dns.NS{Hdr: header(r.domain, dns.TypeNS), Ns: r.serverName()}}
		return 1
	case n.form == formPorts && asks(dns.TypeSRV), n.form == formService && q.Qtype == dns.TypeSRV:
		target := func(at netip.AddrPort) string {
			return u.ports.label(servicetag.ServiceOf(n.service), at) + ".addr." + r.domain
		}
		addPorts(m, q.Name, r.endpointsFor(u.endpoints, target, room), target)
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

// endpointsFor returns all endpoints if their SRV records fit into room. Otherwise it returns a
// random part that leaves room for the addresses of their targets, so that a client that uses the
// part needs no further queries.
func (r *responder) endpointsFor(all []netip.AddrPort, targetOf func(netip.AddrPort) string, room int) []netip.AddrPort {
	some := draw(all, room/(sizeOfSRV+len("1-1-1-1.addr.")+len(r.domain)))
	records, addresses, withAddresses := 0, 0, 0
	for _, at := range some {
		records += sizeOfSRV + len(targetOf(at))
		if addresses += sizeOfA; at.Addr().Is6() {
			addresses += sizeOfAAAA - sizeOfA
		}
		if records+addresses <= room {
			withAddresses++
		}
	}
	if len(some) == len(all) && records <= room {
		return some
	}
	return some[:withAddresses]
}

func (r *responder) serverName() string { return serverLabels + "." + r.domain }

// addPorts adds SRV records, and the addresses of their targets.
func addPorts(m *dns.Msg, name string, endpoints []netip.AddrPort, targetOf func(netip.AddrPort) string) {
	for _, at := range endpoints {
		target := targetOf(at)
		// HAProxy gives no work to a weight of 0.
		m.Answer = append(m.Answer, &dns.SRV{Hdr: header(name, dns.TypeSRV), Priority: 1, Weight: 1, Port: at.Port(), Target: target})
		m.Extra = append(m.Extra, addressRecord(target, at.Addr()))
	}
}

func addressRecord(name string, ip netip.Addr) dns.RR {
	if ip.Is4() {
		return &dns.A{Hdr: header(name, dns.TypeA), A: ip.AsSlice()}
	}
	return &dns.AAAA{Hdr: header(name, dns.TypeAAAA), AAAA: ip.AsSlice()}
}

// soa has the time for which negative answers are cached. Its other numbers are for transfers,
// which are refused.
func (r *responder) soa() dns.RR {
	return &dns.SOA{
		Hdr: header(r.domain, dns.TypeSOA), Ns: r.serverName(), Mbox: "hostmaster." + r.domain,
		Serial: 1, Refresh: 3600, Retry: 600, Expire: 86400, Minttl: ttl,
	}
}

func header(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: ttl}
}
