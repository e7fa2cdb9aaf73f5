package nameserver

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestLabelsAndZonesSelectInstances(t *testing.T) {
	t.Parallel()
	inCluster(t, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node, r *responder) {
		web := func(port uint16, labels, failure string) selkie.Service {
			return selkie.Service{Name: "web", Addr: netip.AddrPortFrom(netip.Addr{}, port), Labels: labels, Failure: failure}
		}
		assert.Must(t, errors.Join(
			nodes[1].SetServices([]selkie.Service{web(80, "red", "refused"), web(81, "blue,v2", "")}),
			nodes[2].Offer(web(80, "green,v2", "")), nodes[2].SetTag("zone", "eu-1"), nodes[3].Offer(web(80, "", "")),
		))
		wait(time.Second)
		for asked, want := range map[string]string{
			"A web":        "NOERROR[10.0.0.2 10.0.0.3 10.0.0.4]",
			"A V2.web":     "NOERROR[10.0.0.2 10.0.0.3]",
			"A eu-1.web":   "NOERROR[10.0.0.3]",
			"SRV blue.web": "NOERROR[1 1 81 10-0-0-2-p81.addr.selkie.internal. 10.0.0.2]",
			"A red.web":    "NOERROR[SOA]",
			"A pink.web":   "NXDOMAIN[SOA]", "A blue.db": "NXDOMAIN[SOA]", "A blue.v2.web": "NXDOMAIN[SOA]",
		} {
			kind, name, _ := strings.Cut(asked, " ")
			assert.Equal(t, asked, summary(t, r.answer(question(name+".selkie.internal.", dns.StringToType[kind]), false)), want)
		}
	})
}

func TestNamesWithUnderscoresSelectByLabelOrZone(t *testing.T) {
	t.Parallel()
	inCluster(t, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node, r *responder) {
		assert.Must(t, nodes[1].SetServices([]selkie.Service{
			{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.2:80"), Labels: "red", Failure: "refused"},
			{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.2:81"), Labels: "blue,live"},
		}))
		assert.Must(t, offer(nodes[2], "web", "10.0.0.3:80", ""))
		assert.Must(t, nodes[2].SetTag("zone", "eu-1"))
		wait(time.Second)
		const (
			blue      = "NOERROR[1 1 81 10-0-0-2-p81.addr.selkie.internal. 10.0.0.2]"
			noRecords = "NOERROR[SOA]"
			noName    = "NXDOMAIN[SOA]"
		)
		for asked, want := range map[string]string{
			"SRV _blue._web._tcp":       blue,
			"SRV _LIVE._Web._TCP":       blue,
			"ANY _blue._web._tcp":       blue,
			"SRV _eu-1._web._tcp":       "NOERROR[1 1 80 10-0-0-3.addr.selkie.internal. 10.0.0.3]",
			"SRV _red._web._tcp":        noRecords,
			"A _blue._web._tcp":         noRecords,
			"SRV _pink._web._tcp":       noName,
			"SRV _blue._db._tcp":        noName,
			"SRV _blue._live._web._tcp": noName,
			"SRV _blue.web._tcp":        noName,
			"SRV blue._web._tcp":        noName,
			"SRV _._web._tcp":           noName,
			"SRV _blue._._tcp":          noName,
			"SRV _blue._web._udp":       noName,
		} {
			kind, name, _ := strings.Cut(asked, " ")
			answer := r.answer(question(name+".selkie.internal.", dns.StringToType[kind]), false)
			assert.Equal(t, asked, summary(t, answer), want)
		}
	})
}

func TestLongestDomainAnswersForALabel(t *testing.T) {
	t.Parallel()
	domain := strings.Repeat("a.", 88) + "internal" // This has 184 characters.
	assert.Must(t, CheckDomain(domain))
	inCluster(t, func(t *testing.T, _ *mem.Network, nodes []*selkie.Node, r *responder) {
		live := selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.2:80"), Labels: "live"}
		assert.Must(t, nodes[1].Offer(live))
		wait(time.Second)
		answer := newResponder(domain, r.known).answer(question("_live._web._tcp."+domain+".", dns.TypeSRV), true)
		assert.Equal(t, "the answer", summary(t, answer), "NOERROR[1 1 80 10-0-0-2.addr."+domain+". 10.0.0.2]")
	})
}
