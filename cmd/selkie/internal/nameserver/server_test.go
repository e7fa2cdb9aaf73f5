package nameserver

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func listen(tb testing.TB, node Node) *Server {
	tb.Helper()
	s, err := Listen(netip.MustParseAddrPort("127.0.0.1:0"), "selkie.internal", node, assert.NewLogger())
	assert.Must(tb, err)
	tb.Cleanup(func() { assert.Must(tb, s.Close()) })
	return s
}

func dial(tb testing.TB, network, at string) *dns.Conn {
	tb.Helper()
	conn, err := dns.Dial(network, at)
	assert.Must(tb, err)
	assert.Must(tb, conn.SetDeadline(time.Now().Add(5*time.Minute)))
	tb.Cleanup(func() { _ = conn.Close() }) // the server may have closed it
	return conn
}

func exchange(tb testing.TB, conn *dns.Conn, q *dns.Msg) *dns.Msg {
	tb.Helper()
	assert.Must(tb, conn.WriteMsg(q))
	m, err := conn.ReadMsg()
	assert.Must(tb, err)
	return m
}

func TestOnePortServesUDPAndTCP(t *testing.T) {
	t.Parallel()
	s := listen(t, newCrowd(t, 500))
	for network, want := range map[string]int{"udp": 29, "tcp": 500} {
		if m := exchange(t, dial(t, network, s.Addr().String()), question("web.selkie.internal.", dns.TypeA)); len(m.Answer) != want {
			t.Errorf("%s: %d records", network, len(m.Answer))
		}
	}
	if _, err := Listen(s.Addr(), "selkie.internal", newCrowd(t, 0), nil); err == nil {
		t.Error("a port that is taken is no error")
	}
}

func TestAConnectionAnswersAnyNumberOfQueries(t *testing.T) {
	t.Parallel()
	conn := dial(t, "tcp", listen(t, newCrowd(t, 1)).Addr().String())
	const queries = 300
	for range queries { // without waiting for the responses
		assert.Must(t, conn.WriteMsg(question("web.selkie.internal.", dns.TypeA)))
	}
	for i := range queries {
		if _, err := conn.ReadMsg(); err != nil {
			t.Fatalf("response %d: %v", i, err)
		}
	}
}

func TestTruncationIsCountedAndLoggedOnce(t *testing.T) {
	t.Parallel()
	s := listen(t, newCrowd(t, 100))
	log := assert.BookOf(s.log, slog.LevelWarn)
	for _, network := range []string{"udp", "tcp", "udp"} {
		exchange(t, dial(t, network, s.Addr().String()), question("_web._tcp.selkie.internal.", dns.TypeSRV))
	}
	assert.Equal(t, "truncated responses", s.Stats().Truncated, 2)
	log.Want(t, "name=_web._tcp.selkie.internal.")
}

func TestTheNameServerOfTheDomainHasTheAddressOfTheSocket(t *testing.T) {
	t.Parallel()
	conn := dial(t, "udp", listen(t, newCrowd(t, 1)).Addr().String())
	assert.Equal(t, "NS", summary(t, exchange(t, conn, question("selkie.internal.", dns.TypeNS))), "NOERROR[ns.addr.selkie.internal.]")
	assert.Equal(t, "A", summary(t, exchange(t, conn, question("ns.addr.selkie.internal.", dns.TypeA))), "NOERROR[127.0.0.1]")
}

func TestMalformedQuestionsAreCounted(t *testing.T) {
	t.Parallel()
	s := listen(t, newCrowd(t, 0))
	conn := dial(t, "tcp", s.Addr().String()) // which keeps the order
	const header = "\x00\x01\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00"
	for packet, isAnswered := range map[string]bool{
		"short": false, "\x00\x01\x80" + header[3:]: false, header: true, header + "\xc0\x0c\x00\x01\x00\x01": true, header[:5] + "\x02" + header[6:]: true,
	} {
		_, err := conn.Write([]byte(packet))
		if assert.Must(t, err); isAnswered {
			if m, err := conn.ReadMsg(); err != nil || m.Rcode != dns.RcodeFormatError {
				t.Errorf("%q: %v, %v", packet, m, err)
			}
		}
	}
	chaos, notify, future := question("selkie.internal.", dns.TypeTXT), new(dns.Msg).SetNotify("selkie.internal."), question("selkie.internal.", dns.TypeA)
	chaos.Question[0].Qclass = dns.ClassCHAOS
	future.SetEdns0(1232, false).IsEdns0().SetVersion(1)
	for q, want := range map[*dns.Msg]int{chaos: dns.RcodeRefused, notify: dns.RcodeNotImplemented, future: dns.RcodeBadVers} {
		if m := exchange(t, conn, q); m.Rcode != want {
			t.Errorf("%v is answered with %v", q, m)
		}
	}
	if got := s.Stats(); got.Malformed != 5 || got.Answers["REFUSED"] != 1 || got.Answers["NOTIMP"] != 1 || got.Answers["BADVERS"] != 1 {
		t.Errorf("%+v", got)
	}
}

// BenchmarkAnswer measures a question over loopback among 1,000 members, as a multiple of one to a
// server of the same library that has the same answer ready. The two take turns, and their medians
// count.
func BenchmarkAnswer(b *testing.B) {
	s := listen(b, newCrowd(b, 1000))
	for name, q := range map[string]*dns.Msg{
		"A/3": question("db.selkie.internal.", dns.TypeA), "SRV/3": question("_db._tcp.selkie.internal.", dns.TypeSRV),
		"A/1000": question("web.selkie.internal.", dns.TypeA), "SRV/1000": question("_web._tcp.selkie.internal.", dns.TypeSRV),
	} {
		b.Run(name, func(b *testing.B) {
			conns := []*dns.Conn{dial(b, "udp", s.Addr().String()), dial(b, "udp", serveConstant(b, s.responder.answer(q, false)))}
			var took [2][]time.Duration
			for b.Loop() {
				for i, conn := range conns {
					began := time.Now()
					exchange(b, conn, q)
					took[i] = append(took[i], time.Since(began))
				}
			}
			median := func(all []time.Duration) float64 { return float64(slices.Sorted(slices.Values(all))[len(all)/2]) }
			b.ReportMetric(median(took[0]), "ns/op")
			b.ReportMetric(median(took[0])/median(took[1]), "constants")
		})
	}
}

func serveConstant(b *testing.B, answer *dns.Msg) (at string) {
	b.Helper()
	socket, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	assert.Must(b, err)
	b.Cleanup(func() { assert.Must(b, socket.Close()) })
	go func() {
		_ = dns.ActivateAndServe(nil, socket, dns.HandlerFunc(func(w dns.ResponseWriter, _ *dns.Msg) { _ = w.WriteMsg(answer) })) // ends with the socket
	}()
	return socket.LocalAddr().String()
}

// An exhaustedListener has no file descriptor for its next connection.
type exhaustedListener struct{ net.Listener }

func (exhaustedListener) Accept() (net.Conn, error) { return nil, syscall.EMFILE }

func TestAFailedAcceptIsNotRepeatedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, err := impatientListener{exhaustedListener{}}.Accept()
		assert.WantError(t, "accepting", err, syscall.EMFILE)
		assert.Equal(t, "the pause", time.Since(began), acceptPause)
	})
}
