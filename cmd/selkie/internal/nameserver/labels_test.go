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
