package prom

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/mem"
)

func start(t *testing.T, network *mem.Network, at string, seeds ...string) *selkie.Node {
	t.Helper()
	conn, err := network.Listen(netip.MustParseAddrPort(at))
	if err != nil {
		t.Fatal(err)
	}
	node, err := selkie.Start(t.Context(), selkie.Config{Transport: conn, Seeds: seeds})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return node
}

func scrape(t *testing.T, r *prometheus.Registry) string {
	t.Helper()
	w := httptest.NewRecorder()
	promhttp.HandlerFor(r, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if w.Code != http.StatusOK {
		t.Fatalf("%d: %s", w.Code, w.Body)
	}
	return w.Body.String()
}

// The pedantic registry compares the metrics with their descriptions, and synctest fails if a
// goroutine outlives its node.
func TestTwoNodesShareARegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, r := mem.NewNetwork(), prometheus.NewPedanticRegistry()
		a := start(t, network, "10.0.0.1:1")
		prometheus.WrapRegistererWith(prometheus.Labels{"node": "a"}, r).MustRegister(NewCollector(a))
		b := start(t, network, "10.0.0.2:1", "10.0.0.1:1")
		prometheus.WrapRegistererWith(prometheus.Labels{"node": "b"}, r).MustRegister(NewCollector(b))
		time.Sleep(5 * time.Second)
		if err := errors.Join(b.Leave(t.Context()), b.Close()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		text := scrape(t, r)
		for _, want := range []string{
			`selkie_members{node="a",state="alive"} 1`, `selkie_members{node="a",state="left"} 1`,
			`selkie_member_transitions_total{from="none",node="a",to="alive"} 1`,
			`selkie_member_transitions_total{from="alive",node="a",to="left"} 1`,
			`selkie_members{node="b",state="down"} 0`,
		} {
			if !strings.Contains(text, "\n"+want+"\n") {
				t.Errorf("no %s in\n%s", want, text)
			}
		}
		if strings.Contains(text, "10.0.0.") {
			t.Error("a member is named: a large cluster would make very many series")
		}
	})
}

func TestClosedNodeHasMetrics(t *testing.T) {
	node, r := start(t, mem.NewNetwork(), "10.0.0.1:1"), prometheus.NewPedanticRegistry()
	node.Close()
	r.MustRegister(NewCollector(node))
	if text := scrape(t, r); !strings.Contains(text, "\nselkie_build_info{") {
		t.Error(text)
	}
}

func TestAlertsAndDashboardWorkWithoutAnAgent(t *testing.T) {
	r := prometheus.NewRegistry()
	node := startWithRevocation(t)
	if err := node.Offer(selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.1:80")}); err != nil {
		t.Fatal(err)
	}
	r.MustRegister(NewCollector(node))
	metrics := scrape(t, r)
	for _, file := range []string{"prometheus/alerts.yml", "grafana.json"} {
		text, err := os.ReadFile("../deploy/" + file)
		if err != nil {
			t.Fatal(err)
		}
		// Only agents have hooks. Their metric is an alternative, which may be absent.
		rules := strings.ReplaceAll(string(text), " or rate(selkie_hook_events_dropped_total[10m]) > 0", "")
		// The same holds for leases. Without them the alert's first condition is never met.
		rules = strings.ReplaceAll(rules, " unless max by (job) (selkie_leader_is_raft_leader) > 0", "")
		rules = strings.ReplaceAll(rules, `label_replace(selkie_lease_held, "lease"`, "")
		// Only agents retire keys with a grace period. Without that metric, the alert compares the
		// numbers of keys.
		rules = strings.ReplaceAll(rules, "count by (job, instance) (selkie_key_retired_seconds > time()) or ", "")
		rules = strings.ReplaceAll(rules, "label_replace(selkie_key_retired_seconds > time(), ", "")
		rules = strings.ReplaceAll(rules, "label_replace(selkie_key_retired_seconds <= time(), ", "")
		// Only agents judge the health of the cluster. Without that metric, the last alert never
		// fires.
		rules = strings.ReplaceAll(rules, "max by (job, area) (label_replace(selkie_health_level, ", "")
		// Only agents have an HTTPS endpoint, so its alert never fires for a program.
		rules = strings.ReplaceAll(rules, "selkie_admin_certificate_expiry_seconds - time() < 7 * 86400 and selkie_admin_certificate_overdue > 0", "")
		names := regexp.MustCompile(`\bselkie_[a-z_]+`).FindAllString(rules, -1)
		if len(names) == 0 {
			t.Errorf("%s has no metric", file)
		}
		for _, name := range names {
			if !strings.Contains(metrics, "\n# TYPE "+name+" ") {
				t.Errorf("%s uses %s, which the collector does not have", file, name)
			}
		}
	}
}

func TestMetricsOfServicesAreThoseOfThisMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, r := mem.NewNetwork(), prometheus.NewPedanticRegistry()
		node, other := start(t, network, "10.0.0.1:1"), start(t, network, "10.0.0.2:1", "10.0.0.1:1")
		r.MustRegister(NewCollector(node))
		has := func(err error, wants ...string) {
			t.Helper()
			time.Sleep(5 * time.Second)
			text := scrape(t, r)
			for _, want := range wants {
				if err != nil || !strings.Contains(text, "\nselkie_"+want+"\n") || strings.Contains(text, "zoo") {
					t.Fatalf("want %s, without zoo: %v\n%s", want, err, text)
				}
			}
		}
		at := netip.MustParseAddrPort("10.0.0.1:80")
		has(errors.Join(
			node.Offer(selkie.Service{Name: "web", Addr: at}), node.Offer(selkie.Service{Name: "db", Addr: at, Failure: "zoo\xff"}),
			other.SetTags(map[string]string{"selkie.service.zoo": "10.0.0.2:80", "selkie.service.bad": "nowhere"}),
		), "drained 0", `service_usable{service="web"} 1`, `service_usable{service="db"} 0`, "bad_services_total 1")
		has(node.Drain("zoo\n"), "drained 1", `service_usable{service="web"} 0`)
	})
}

func TestEachLabelOfAServiceHasASeriesOfItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, r := start(t, mem.NewNetwork(), "10.0.0.1:1"), prometheus.NewPedanticRegistry()
		r.MustRegister(NewCollector(node))
		assert.Must(t, node.SetTags(map[string]string{"zone": "eu"}))
		assert.Must(t, node.SetServices([]selkie.Service{
			{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.1:80"), Labels: "live,v2", Failure: "timeout"},
			{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.1:81"), Labels: "v2"},
		}))
		time.Sleep(time.Second)
		assert.Equal(t, "the series", regexp.MustCompile(`(?m)^selkie_service_.*`).FindAllString(scrape(t, r), -1), []string{
			`selkie_service_drained{service="web"} 0`,
			`selkie_service_label_usable{label="eu",service="web"} 1`,
			`selkie_service_label_usable{label="live",service="web"} 0`,
			`selkie_service_label_usable{label="v2",service="web"} 1`,
			`selkie_service_standby{service="web"} 0`,
			`selkie_service_usable{service="web"} 1`,
		})
	})
}

func TestAZoneIsALabelIfCallersCanSelectIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := start(t, mem.NewNetwork(), "10.0.0.1:1")
		for _, zone := range []string{"", "a", "1", "eu-1", "EU1", "-a", "a-", "a_b", "a.b", "a\n", "\xff", strings.Repeat("a", 62), strings.Repeat("a", 63)} {
			_, err := node.Resolve(t.Context(), zone+".web")
			assert.Equal(t, zone, validLabel.MatchString(zone), err == nil)
		}
	})
}
