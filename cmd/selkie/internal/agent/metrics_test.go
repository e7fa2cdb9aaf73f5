package agent

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/admintls"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/endpoints"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/handlers"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/keyring"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/leases"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/metrics"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/services"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/tokens"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/leader"
	"github.com/selkie-go/selkie/transport/mem"
	"github.com/selkie-go/selkie/transport/tcp"
)

// Dashboards rely on the names.
func TestMetricsKeepTheirNames(t *testing.T) {
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1")
	if err := node.Map("m").Set("key", []byte("value")); err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	events := server.NewEventLog()
	stalled := handlers.New(handlers.Config{
		OnEvent:   []string{"true"},
		Node:      node,
		Events:    events,
		IsPrivate: func() bool { return false },
		Log:       slog.New(slog.DiscardHandler),
	})
	for range 257 { // This is one more than a handler queues.
		events.Deliver(api.KindMessage, node.Self().ID, nil)
	}
	metrics.Handler(node, agentProblemKinds, stalled.Problems, metrics.Unchecked(stalled.CollectMetrics)).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, want := range []string{
		`selkie_members{state="alive"} 1`, `selkie_members{state="down"} 0`,
		`selkie_member_transitions_total{from="suspect",to="down"} 0`, `selkie_health_score 0`,
		`selkie_probes_total{result="answered"} 0`, `selkie_probes_total{result="failed"} 0`, `selkie_probes_relayed_total 0`,
		`selkie_suspicions_total 0`, `selkie_refutations_total 0`, `selkie_messages_sent_total{type="ping"} 0`,
		`selkie_messages_received_total{type="ack"} 0`, `selkie_packets_sent_total 0`, `selkie_packets_received_total 0`,
		`selkie_packets_dropped_total{reason="`, `selkie_packet_bytes_sent_total 0`, `selkie_packet_bytes_received_total 0`,
		`selkie_updates_backlog `, `selkie_build_info{`, `selkie_keys 0`, `selkie_hook_events_dropped_total 1`,
		`selkie_payloads_lost_total{kind="message"} 0`, `selkie_streams_total 0`, `go_goroutines `,
		`selkie_problems{kind="clock"} 0`, `selkie_problems{kind="isolated"} 0`, `selkie_problems{kind="lost"} 1`,
		`selkie_problems{kind="no-seed"} 0`, `selkie_problems{kind="refused"} 0`, `selkie_problems{kind="storage"} 0`,
		`selkie_map_entries 1`, `selkie_map_bytes 73`, `selkie_map_own_bytes 73`, `selkie_map_deleted_bytes 0`,
		`selkie_pending{kind="broadcast"} 0`, `selkie_broadcasts_undelivered_total 0`,
	} {
		if !strings.Contains(w.Body.String(), "\n"+want) {
			t.Errorf("no %s", want)
		}
	}
	if t.Failed() {
		t.Log(w.Body)
	}
}

func ringWithDroppedKey(t *testing.T) *keyring.Keyring {
	key := selkie.NewKey()
	text := key.Reveal() + "\n" + selkie.NewKey().Reveal() + " retired=2020-01-01T00:00:00Z\n"
	file, err := keyring.ReadFile(clitest.PrivateFile(t, "key", []byte(text)), false)
	assert.Must(t, err)
	keys := keyring.New(keyring.Config{
		File:     file,
		Held:     []selkie.Key{key},
		Announce: func(map[string]time.Time) {},
		Log:      slog.New(slog.DiscardHandler),
	})
	t.Cleanup(keys.Close)
	return keys
}

func TestAlertsAndDashboardUseMetricsThatExist(t *testing.T) {
	ca, dir := certtest.NewCA("ca"), t.TempDir()
	cert, key, cas := ca.Issue(certtest.Member()).Write(dir)
	assert.Must(t, os.WriteFile(cas, append(ca.PEM(), ca.Revoke()...), 0o600))
	files, err := tcp.Files(cert, key, cas, certtest.Peer)
	assert.Must(t, err)
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1", nodetest.OverTCP(t, tcp.Config{TLS: files}))
	keys := ringWithDroppedKey(t)
	assert.Must(t, node.Offer(nodetest.Web))
	w := httptest.NewRecorder()
	voter := leases.New(services.New(services.Config{}), slog.New(slog.DiscardHandler))
	assert.Must(t, voter.Start(node, leader.Config{Voters: []string{"a"}}))
	defer voter.Close(time.Second)
	pair, err := admintls.Files{Cert: cert, Key: key}.Load()
	assert.Must(t, err)
	t.Setenv("XDG_RUNTIME_DIR", clitest.SocketDir(t))
	at := socket.Endpoint{Network: "tcp", Addr: "127.0.0.1:0", IsTLS: true}
	admin, err := endpoints.Open(t.Context(), endpoints.Config{Admin: at, Pair: pair}, 1, slog.New(slog.DiscardHandler))
	assert.Must(t, err)
	defer admin.Close()
	https := metrics.Unchecked(admin.CollectMetrics)
	metrics.Handler(node, agentProblemKinds, keys.Problems, metrics.Unchecked(new(handlers.Runner).CollectMetrics), https, metrics.Unchecked(keys.CollectMetrics), metrics.Unchecked(voter.CollectMetrics), healthCollector(func() explain.Health { return explain.Health{} }), metrics.Unchecked(tokens.NewRefusalLog(nil).CollectMetrics)).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	// This metric needs a client that holds a lease. The reference is generated from such an agent.
	const held = "selkie_lease_held"
	reference, err := os.ReadFile("../../../../docs/reference/metrics.md")
	assert.Must(t, err)
	hasHeld := strings.Contains(string(reference), "| `"+held+"` |")
	for _, file := range []string{"prometheus/alerts.yml", "grafana.json"} {
		text, err := os.ReadFile("../../../../deploy/" + file)
		if err != nil {
			t.Fatal(err)
		}
		names := regexp.MustCompile(`\bselkie_[a-z_]+`).FindAllString(string(text), -1)
		if len(names) == 0 {
			t.Errorf("%s has no metric", file)
		}
		for _, name := range names {
			if name == held && hasHeld {
				continue
			}
			if !strings.Contains(w.Body.String(), "\n"+name+" ") && !strings.Contains(w.Body.String(), "\n"+name+"{") {
				t.Errorf("%s uses %s, which agents do not have", file, name)
			}
		}
	}
}
