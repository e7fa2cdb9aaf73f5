package nameserver

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/transport/mem"
)

const noRecords, noName = "NOERROR[SOA]", "NXDOMAIN[SOA]"

// atNamedSite runs a test with one member, called dns, which answers the queries.
func atNamedSite(t *testing.T, test func(*site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, network: mem.NewNetwork()}
		s.answerAt(s.start("dns", "10.0.0.1:7946"))
		test(s)
	})
}

// start adds a member whose seed is 10.0.0.1.
func (s *site) start(name, at string) *selkie.Node {
	node := nodetest.Start(s.t, s.network, at, nodetest.Seeds("10.0.0.1:7946"), func(c *selkie.Config) { c.Name = name })
	s.nodes = append(s.nodes, node)
	wait(15 * time.Second)
	return node
}

// wantAnswers checks the answers to queries such as "A web-1.member".
func (s *site) wantAnswers(answers map[string]string) {
	s.t.Helper()
	for asked, want := range answers {
		kind, name, _ := strings.Cut(asked, " ")
		assert.Equal(s.t, asked, summary(s.t, s.responder.answer(question(name+".selkie.internal.", dns.StringToType[kind]), false)), want)
	}
}

func TestMembersAreResolvedByName(t *testing.T) {
	t.Parallel()
	atNamedSite(t, func(s *site) {
		for at, name := range map[string]string{
			"10.0.0.2:7946": "Web", "10.0.0.2:7947": "web", "10.0.0.3:7946": "WEB", "[fd00::3]:7946": "web",
			"10.0.0.4:7946": "db_1.eu.example", "10.0.0.5:7946": "example", "10.0.0.6:7946": "two words",
			"10.0.0.7:7946": "\u212aelvin", "10.0.0.8:7946": "",
		} {
			s.start(name, at)
		}
		assert.Must(s.t, s.nodes[0].Drain(""))
		s.wantAnswers(map[string]string{
			"A dns.member":             "NOERROR[10.0.0.1]",
			"A wEb.MEMBER":             "NOERROR[10.0.0.2 10.0.0.3]",
			"AAAA web.member":          "NOERROR[fd00::3]",
			"A db_1.eu.example.member": "NOERROR[10.0.0.4]",
			"A example.member":         "NOERROR[10.0.0.5]",

			"AAAA dns.member": noRecords, "SRV dns.member": noRecords, "A eu.example.member": noRecords, "A member": noRecords,

			"A web": noName, "A db_1.member": noName, "A x.web.member": noName, `A two\ words.member`: noName,
			"A kelvin.member": noName, "A 10.0.0.8.member": noName, `A web\.member`: noName, "SRV _member._tcp": noName,
		})
	})
}

func TestAServiceMayBeCalledMember(t *testing.T) {
	t.Parallel()
	atNamedSite(t, func(s *site) {
		assert.Must(s.t, offer(s.nodes[0], "member", "10.0.0.9:80", ""))
		wait(time.Second)
		s.wantAnswers(map[string]string{
			"A member":         "NOERROR[10.0.0.9]",
			"SRV _member._tcp": "NOERROR[1 1 80 10-0-0-9.addr.selkie.internal. 10.0.0.9]",
			"A dns.member":     "NOERROR[10.0.0.1]",
		})
	})
}

func TestAMemberKeepsItsAddressUntilItMovesOrLeavesForGood(t *testing.T) {
	t.Parallel()
	atNamedSite(t, func(s *site) {
		s.start("other", "10.0.0.9:7946")
		first := s.start("web", "10.0.0.2:7946").Self().Addr()
		isCut := func(from, to netip.AddrPort) bool { return from == first || to == first }
		s.network.Change(func(n *mem.Network) { n.Lost, n.CutStream = isCut, isCut })
		wait(time.Minute)
		nodetest.WantStates(s.t, s.nodes[0], selkie.Down, 1)
		s.wantAnswers(map[string]string{"A web.member": "NOERROR[10.0.0.2]"})

		moved := s.start("web", "10.0.0.3:7946")
		s.wantAnswers(map[string]string{"A web.member": "NOERROR[10.0.0.3]"})

		assert.Must(s.t, moved.SetTags(map[string]string{servicetag.Restarting: time.Now().Format(time.RFC3339)}))
		wait(time.Second)
		assert.Must(s.t, moved.Leave(s.t.Context()))
		assert.Must(s.t, moved.Close())
		wait(time.Second)
		s.wantAnswers(map[string]string{"A web.member": "NOERROR[10.0.0.3]"})

		assert.Must(s.t, s.start("web", "10.0.0.3:7946").Leave(s.t.Context()))
		wait(time.Second)
		s.wantAnswers(map[string]string{"A web.member": noRecords})
	})
}

func TestAnAgentOutsideItsClusterNeverDeniesAMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, network: mem.NewNetwork()}
		s.answerAt(s.start("dns", "10.0.0.2:7946")) // its seed does not run yet
		s.wantAnswers(map[string]string{"A dns.member": "NOERROR[10.0.0.2]", "A web.member": "SERVFAIL[]"})

		for _, at := range []string{"10.0.0.1:7946", "10.0.0.3:7946", "10.0.0.4:7946"} {
			s.start("web", at)
		}
		wait(time.Minute)
		s.wantAnswers(map[string]string{"A db.member": noName})

		s.split(1)
		wait(time.Minute)
		s.wantAnswers(map[string]string{"A web.member": "NOERROR[10.0.0.4]", "A db.member": "SERVFAIL[]"})
	})
}
