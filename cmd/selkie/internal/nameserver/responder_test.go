package nameserver

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/mem"
)

// newCrowd returns a node that offers web at many IPs, and db at the first three.
func newCrowd(tb testing.TB, size int) Node {
	tb.Helper()
	var services []selkie.Service
	for i := range size {
		ip := netip.AddrFrom4([4]byte{10, 0, byte(i / 250), byte(1 + i%250)})
		services = append(services, selkie.Service{Name: "web", Addr: netip.AddrPortFrom(ip, 80)})
		if i < 3 {
			services = append(services, selkie.Service{Name: "db", Addr: netip.AddrPortFrom(ip, 5432)})
		}
	}
	conn, err := mem.NewNetwork().Listen(netip.MustParseAddrPort("10.0.0.1:7946"))
	assert.Must(tb, err)
	node, err := selkie.Start(tb.Context(), selkie.Config{Transport: conn, Services: services})
	assert.Must(tb, err)
	tb.Cleanup(func() { assert.Must(tb, node.Close()) })
	assert.Must(tb, node.WaitReady(tb.Context()))
	return Of(node)
}

func question(name string, kind uint16) *dns.Msg { return new(dns.Msg).SetQuestion(name, kind) }

// summary returns the code of an answer as it travels, and the data of its records in sorted order.
func summary(tb testing.TB, m *dns.Msg) string {
	tb.Helper()
	packed, err := m.Pack()
	assert.Must(tb, err)
	assert.Must(tb, m.Unpack(packed))
	var records []string
	for _, rr := range slices.Concat(m.Answer, m.Ns, m.Extra) {
		text := strings.TrimPrefix(rr.String(), rr.Header().String())
		if soa, ok := rr.(*dns.SOA); ok && soa.Minttl == 1 {
			text = "SOA"
		}
		if records = append(records, text); rr.Header().Ttl != 1 {
			tb.Errorf("the TTL of %v", rr)
		}
	}
	slices.Sort(records)
	return dns.RcodeToString[m.Rcode] + fmt.Sprint(records)
}

// inCluster runs a test with four nodes, and a responder for the first.
func inCluster(t *testing.T, test func(*testing.T, *mem.Network, []*selkie.Node, *responder)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network, nodes := mem.NewNetwork(), make([]*selkie.Node, 4)
		for i := range nodes {
			conn, err := network.Listen(netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:7946", i+1)))
			assert.Must(t, err)
			nodes[i], err = selkie.Start(t.Context(), selkie.Config{Transport: conn, Seeds: []string{"10.0.0.1"}})
			assert.Must(t, err)
			t.Cleanup(func() { assert.Must(t, nodes[i].Close()) })
		}
		known := &directory{node: Of(nodes[0])}
		go known.follow(t.Context())
		wait(10 * time.Second)
		test(t, network, nodes, newResponder("Selkie.Internal", known))
	})
}

// wait passes virtual time.
func wait(d time.Duration) { <-time.After(d) }

func offer(n *selkie.Node, name, at, failure string) error {
	return n.Offer(selkie.Service{Name: name, Addr: netip.MustParseAddrPort(at), Failure: failure})
}

func TestAnswers(t *testing.T) {
	t.Parallel()
	inCluster(t, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node, r *responder) {
		const v6, nothing, never = "fd000000000000000000000000000007.addr.selkie.internal.", "NOERROR[SOA]", "NXDOMAIN[SOA]"
		assert.Must(t, errors.Join(
			offer(nodes[0], "web", "0.0.0.0:80", ""), offer(nodes[1], "web", "10.0.0.1:81", ""), offer(nodes[2], "web", "[fd00::7]:82", ""),
			offer(nodes[0], "db", "10.0.0.9:1", ""), offer(nodes[1], "db", "10.0.0.9:1", ""), offer(nodes[2], "db", "0.0.0.0:1", "refused"),
		))
		wait(time.Second)
		for asked, want := range map[string]string{
			"A web.selkie.internal.":    "NOERROR[10.0.0.1]",
			"A WeB.SELKIE.internal.":    "NOERROR[10.0.0.1]",
			"ANY web.selkie.internal.":  "NOERROR[10.0.0.1]",
			"AAAA web.selkie.internal.": "NOERROR[fd00::7]",
			"SRV _web._tcp.selkie.internal.": "NOERROR[1 1 80 10-0-0-1-p80.addr.selkie.internal. 1 1 81 10-0-0-1-p81.addr.selkie.internal. 1 1 82 " +
				v6 + " 10.0.0.1 10.0.0.1 fd00::7]",
			"A 10-0-0-1-p81.addr.selkie.internal.": "NOERROR[10.0.0.1]",
			"A 10-0-0-1-p.addr.selkie.internal.":   never,
			"SRV _db._tcp.selkie.internal.":        "NOERROR[1 1 1 10-0-0-9.addr.selkie.internal. 10.0.0.9]",
			"A 10-0-0-3.addr.selkie.internal.":     "NOERROR[10.0.0.3]",
			"AAAA " + v6:                           "NOERROR[fd00::7]",
			"A ns.addr.selkie.internal.":           "NOERROR[10.0.0.1]",
			"SOA selkie.internal.":                 "NOERROR[SOA]",

			"A " + v6: nothing, "A 10-0-0-2.addr.selkie.internal.": nothing, "AAAA db.selkie.internal.": nothing,
			"A mail.selkie.internal.": never, "TXT web.selkie.internal.": nothing,
			"SRV db.selkie.internal.":      "NOERROR[1 1 1 10-0-0-9.addr.selkie.internal. 10.0.0.9]",
			"A _web._tcp.selkie.internal.": nothing, "SRV _mail._tcp.selkie.internal.": never,
			"A _tcp.selkie.internal.": nothing, "A addr.selkie.internal.": nothing, "A selkie.internal.": nothing,

			"A a.web.selkie.internal.": never, "A we_b.selkie.internal.": never, "SRV _web._udp.selkie.internal.": never,
			"SRV web._tcp.selkie.internal.": never, "A 10-0-0-01.addr.selkie.internal.": never, "A 0a000001.addr.selkie.internal.": never,
			`A web\\.selkie.internal.`: never, `A 10\.0\.0\.1.addr.selkie.internal.`: never,

			"A example.com.": "REFUSED[]", "A internal.": "REFUSED[]", "A .": "REFUSED[]", "A webselkie.internal.": "REFUSED[]",
			`A web\.selkie.internal.`: "REFUSED[]", "AXFR selkie.internal.": "REFUSED[]",
		} {
			kind, name, _ := strings.Cut(asked, " ")
			if got := summary(t, r.answer(question(name, dns.StringToType[kind]), false)); got != want {
				t.Errorf("%s: %s, want %s", asked, got, want)
			}
		}
	})
}

func TestAnswersFollowTheCluster(t *testing.T) {
	t.Parallel()
	inCluster(t, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node, r *responder) {
		for i, step := range []struct {
			do   func() error
			want string
		}{
			{func() error { return offer(nodes[1], "web", "0.0.0.0:80", "") }, "NOERROR[10.0.0.2]"},
			{func() error { return nodes[1].Drain("") }, "NOERROR[SOA]"},
			{nodes[1].Resume, "NOERROR[10.0.0.2]"},
			{nodes[1].Close, "NOERROR[SOA]"},
			{nodes[0].Close, "SERVFAIL[]"},
		} {
			assert.Must(t, step.do())
			wait(200 * time.Millisecond)
			if got := summary(t, r.answer(question("web.selkie.internal.", dns.TypeA), false)); got != step.want {
				t.Errorf("step %d: %s, want %s", i, got, step.want)
			}
		}
	})
}

func TestMemberThatIsCutOffNeverSaysThatAServiceIsGone(t *testing.T) {
	t.Parallel()
	inCluster(t, func(t *testing.T, network *mem.Network, nodes []*selkie.Node, r *responder) {
		assert.Must(t, errors.Join(offer(nodes[1], "web", "0.0.0.0:80", ""), offer(nodes[2], "web", "0.0.0.0:80", "")))
		wait(time.Second)
		self := nodes[0].Self().Addr()
		isCut := func(from, to netip.AddrPort) bool { return from == self || to == self }
		network.Change(func(n *mem.Network) { n.Lost, n.CutStream = isCut, isCut })
		var seen []string
		for range 1200 {
			seen = append(seen, summary(t, r.answer(question("web.selkie.internal.", dns.TypeA), false)))
			wait(100 * time.Millisecond)
		}
		if seen = slices.Compact(seen); !slices.Equal(seen, []string{"NOERROR[10.0.0.2 10.0.0.3]"}) {
			t.Error(seen)
		}
	})
}

func TestLargeAnswersFillTheirRoom(t *testing.T) {
	t.Parallel()
	r := newResponder("selkie.internal", &directory{node: newCrowd(t, 500)})
	for name, kind := range map[string]uint16{"web.selkie.internal.": dns.TypeA, "_web._tcp.selkie.internal.": dns.TypeSRV} {
		for offered, room := range map[uint16]int{0: 512, 100: 512, 1000: 1000, 4096: 1232} {
			q, seen := question(name, kind), map[string]bool{}
			if offered > 0 {
				q.SetEdns0(offered, false)
			}
			for try := 0; len(seen) < 500; try++ {
				m := r.answer(q, false) // an SRV record and its address take up to 76 bytes
				if size := m.Len(); !m.Truncated || size > room || size < room-76 || (m.IsEdns0() != nil) != (offered > 0) || try > 10_000 {
					t.Fatalf("%d bytes of %d, and %d endpoints after %d answers: %v", size, room, len(seen), try, m)
				}
				for _, rr := range m.Answer {
					seen[rr.String()] = true
				}
			}
		}
		if m := r.answer(question(name, kind), true); m.Truncated || len(m.Answer) != 500 || m.Len() > dns.MaxMsgSize {
			t.Errorf("over TCP: %d records in %d bytes", len(m.Answer), m.Len())
		}
	}
}

func TestAddressesOfTargetsThatDoNotFitAreLeftOut(t *testing.T) {
	t.Parallel()
	r := newResponder("selkie.internal", &directory{node: newCrowd(t, 9)})
	if m := r.answer(question("_web._tcp.selkie.internal.", dns.TypeSRV), false); m.Truncated || len(m.Answer) != 9 || len(m.Extra) == 9 {
		t.Error(m)
	}
}

// HAProxy ignores the addresses that follow the OPT record, and fails requests while it looks up
// missing ones.
func TestEachSRVRecordHasItsAddressBeforeTheOPTRecord(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3, 15, 30, 200} {
		r := newResponder("selkie.internal", &directory{node: newCrowd(t, size)})
		for _, isStream := range []bool{false, true} {
			m := r.answer(question("_web._tcp.selkie.internal.", dns.TypeSRV).SetEdns0(1232, false), isStream)
			if len(m.Answer) < min(size, 15) || len(m.Extra) != len(m.Answer)+1 || m.Extra[len(m.Answer)] != dns.RR(m.IsEdns0()) {
				t.Errorf("%d endpoints: %v", size, m)
			}
		}
	}
}

func TestDomains(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a.", 91) + "ab"
	for domain, want := range map[string]bool{
		"selkie.internal": true, "Prod-1.example.": true, "x": true, long: true,
		"": false, ".": false, "a..b": false, ".a": false, "a b": false, "a-.b": false, "a\n": false, strings.Repeat("a", 64): false, long + "c": false,
	} {
		if err := CheckDomain(domain); (err == nil) != want {
			t.Errorf("%q: %v", domain, err)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	for _, name := range []string{"web.", "_web._tcp.", "10-0-0-1.addr.", "a.b.member.", `\\.`} {
		packed, err := question(name+"selkie.internal.", dns.TypeANY).Pack()
		assert.Must(f, err)
		f.Add(packed)
	}
	r := newResponder("selkie.internal", &directory{node: newCrowd(f, 50)})
	f.Fuzz(func(t *testing.T, packet []byte) {
		var q dns.Msg
		if q.Unpack(packet) != nil {
			return
		}
		if packed, err := r.answer(&q, false).Pack(); err != nil || len(packed) > maxDatagram {
			t.Errorf("%d bytes: %v", len(packed), err)
		}
	})
}
