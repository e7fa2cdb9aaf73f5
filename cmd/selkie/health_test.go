package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/doctor"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/leader"
	"github.com/selkie-go/selkie/prom"
	"github.com/selkie-go/selkie/transport/mem"
)

// A fault is something that is wrong in a cluster of the members a, b and c, and how a must judge
// it.
type fault struct {
	name     string
	problem  selkie.ProblemKind // that a reports
	cause    func(t *testing.T, a, b, c *selkie.Node)
	level    concern.Level
	headline string // a part of it
}

func shop(failure string) selkie.Service {
	return selkie.Service{Name: "shop", Addr: netip.MustParseAddrPort("0.0.0.0:80"), Failure: failure}
}

var clusterFaults = []fault{
	{name: "none", level: concern.OK, headline: "All 3 members are alive"},
	{name: "a drained spare", level: concern.OK, headline: "All 3 members are alive", cause: func(t *testing.T, a, b, _ *selkie.Node) {
		t.Helper()
		assert.Must(t, cmp.Or(a.Offer(shop("")), b.Offer(shop("")), b.Drain("")))
	}},
	{name: "a dead spare", level: concern.Warning, headline: "c is down", cause: func(t *testing.T, _, _, c *selkie.Node) {
		t.Helper()
		assert.Must(t, c.Close())
	}},
	{name: "one failing endpoint", level: concern.Warning, headline: "shop is failing on a", cause: func(t *testing.T, a, b, _ *selkie.Node) {
		t.Helper()
		assert.Must(t, cmp.Or(a.Offer(shop("timeout")), b.Offer(shop(""))))
	}},
	{name: "a failing service beside a dead spare", level: concern.Outage, headline: "shop has no usable", cause: func(t *testing.T, a, _, c *selkie.Node) {
		t.Helper()
		assert.Must(t, cmp.Or(a.Offer(shop("timeout")), c.Close()))
	}},
	{name: "a drained service", level: concern.Warning, headline: "shop is drained everywhere", cause: func(t *testing.T, a, _, _ *selkie.Node) {
		t.Helper()
		assert.Must(t, cmp.Or(a.Offer(shop("")), a.Drain("")))
	}},
	{name: "a service on a dead member", level: concern.Outage, headline: "shop has no usable", cause: func(t *testing.T, a, _, c *selkie.Node) {
		t.Helper()
		assert.Must(t, c.Offer(shop("")))
		nodetest.Settle(t, []*selkie.Node{a}, func(n *selkie.Node) bool { return len(nodetest.Usable(n, "shop")) == 1 })
		assert.Must(t, c.Close())
	}},
	{name: "all others dead", level: concern.Outage, headline: "a reaches no other member", cause: func(t *testing.T, _, b, c *selkie.Node) {
		t.Helper()
		assert.Must(t, cmp.Or(b.Close(), c.Close()))
	}},
}

// problemFaults returns a fault for each kind of problem.
func problemFaults(t *testing.T) (all []fault) {
	t.Helper()
	for _, kind := range append(selkie.ProblemKinds(),
		api.ProblemAdminCertificate,
		api.ProblemFiles, api.ProblemKeyFile, api.ProblemToken, leader.ProblemNoMajority, leader.ProblemVoterMissing, leader.ProblemNotFounded,
		leader.ProblemVoters, leader.ProblemConflict, leader.ProblemDirectory, leader.ProblemWaiting) {
		c := concern.OfProblem(string(kind))
		if c.Headline == concern.OfProblem("").Headline {
			t.Errorf("the problem %s has no headline of its own", kind)
		}
		all = append(all, fault{name: string(kind), problem: kind, level: c.Level, headline: c.Headline})
	}
	return all
}

func TestHeadlineTopDoctorAndAlertsAgree(t *testing.T) {
	long.Only(t)
	var mu sync.Mutex
	var ruleTests []ruleTest
	t.Run("commands", func(t *testing.T) {
		var running sync.WaitGroup // The faults mostly wait, so they are not limited to one for each core.
		for _, f := range append(problemFaults(t), clusterFaults...) {
			running.Go(func() {
				t.Run(f.name, func(t *testing.T) {
					series := f.wantCommandsToAgree(t)
					mu.Lock()
					defer mu.Unlock()
					ruleTests = append(ruleTests, f.ruleTest(series))
				})
			})
		}
		running.Wait()
	})
	t.Run("alerts", func(t *testing.T) { runRuleTests(t, ruleTests) })
}

// wantCommandsToAgree causes a fault, checks the JSON, top and doctor, and returns the metrics of
// the cluster.
func (f fault) wantCommandsToAgree(t *testing.T) []series {
	t.Helper()
	network, nodes := mem.NewNetwork(), make([]*selkie.Node, 3)
	for i, name := range []string{"a", "b", "c"} {
		nodes[i] = nodetest.Start(t, network, fmt.Sprintf("127.0.0.%d:1", i+1), nodetest.Seeds("127.0.0.1:1"), nodetest.WithoutGrace,
			func(c *selkie.Config) { c.Name = name })
	}
	nodetest.Settle(t, nodes, func(n *selkie.Node) bool { return n.Ready() == nil && nodetest.Count(n, selkie.Alive) == 3 })
	var cfg server.Config
	if f.problem != "" {
		cfg.Problems = func() []client.Problem { return []client.Problem{{Kind: string(f.problem), Text: "the text"}} }
	}
	s := server.New(nodes[0], cfg)
	run := commandsFor(t, s)
	if f.cause != nil {
		f.cause(t, nodes[0], nodes[1], nodes[2])
	}
	var o explain.Overview
	agenttest.Eventually(t, time.Minute, func() error {
		_, out, _ := run("top", "-o", "json")
		assert.Must(t, json.Unmarshal([]byte(out), &o))
		if o.Level != f.level || !strings.Contains(o.Headline, f.headline) || nodetest.Count(nodes[0], selkie.Suspect) > 0 {
			return fmt.Errorf("the overview has the level %s and the headline %q", o.Level, o.Headline)
		}
		return nil
	})
	assert.Equal(t, "well", o.Well, f.level == concern.OK)
	_, screen, _ := run("top")
	assert.Equal(t, "the headline of top", strings.Split(screen, "\n")[1], strings.TrimPrefix(strings.ToUpper(string(f.level))+": "+o.Headline, "OK: "))
	f.wantDoctorToAgree(t, run, o.Headline)
	return f.scrape(t, s.Health(), nodes)
}

func (f fault) wantDoctorToAgree(t *testing.T, run func(...string) (int, string, string), headline string) {
	t.Helper()
	code, out, _ := run("doctor", "-o", "json")
	var findings []doctor.Finding
	assert.Must(t, json.Unmarshal([]byte(out), &findings))
	want := map[concern.Level]doctor.Level{concern.OK: doctor.OK, concern.Warning: doctor.Warning, concern.Failure: doctor.Failure, concern.Outage: doctor.Failure}[f.level]
	assert.Equal(t, "the first finding", findings[0], doctor.Finding{Check: doctor.CheckHealth, Level: want, Text: headline})
	assert.Equal(t, "doctor fails with "+out, code == exit.Some, want == doctor.Failure)
}

// A series is the input of 'promtool test rules' for one metric.
type series struct {
	Series string `json:"series"`
	Values string `json:"values"`
}

// scrape returns what Prometheus would get from the members for ten minutes. Only a has the metrics
// of an agent.
func (f fault) scrape(t *testing.T, health explain.Health, nodes []*selkie.Node) (all []series) {
	t.Helper()
	add := func(node *selkie.Node, name, labels string, value float64) {
		all = append(all, series{fmt.Sprintf("%s{job='selkie',instance='%s'%s}", name, node.Self().Name(), labels), fmt.Sprint(value, "x10")})
	}
	for _, area := range concern.Areas() {
		add(nodes[0], "selkie_health_level", fmt.Sprintf(",area='%s'", area), float64(health.LevelOf(area).Rank()))
	}
	if f.problem != "" {
		add(nodes[0], "selkie_problems", fmt.Sprintf(",kind='%s'", f.problem), 1)
	}
	for _, node := range nodes {
		if node.Ready() == selkie.ErrClosed {
			add(node, "up", "", 0)
			continue
		}
		registry := prometheus.NewRegistry()
		registry.MustRegister(prom.NewCollector(node))
		families, err := registry.Gather()
		assert.Must(t, err)
		for _, family := range families {
			if !slices.Contains([]string{"selkie_build_info", "selkie_members", "selkie_drained", "selkie_service_usable", "selkie_service_drained"}, family.GetName()) {
				continue
			}
			for _, metric := range family.GetMetric() {
				var labels strings.Builder
				for _, label := range metric.GetLabel() {
					fmt.Fprintf(&labels, ",%s=%q", label.GetName(), label.GetValue())
				}
				add(node, family.GetName(), labels.String(), metric.GetGauge().GetValue())
			}
		}
	}
	return all
}

type ruleTest struct {
	Name     string     `json:"name"`
	Interval string     `json:"interval"`
	Input    []series   `json:"input_series"`
	Tests    []exprTest `json:"promql_expr_test"`
}

type exprTest struct {
	Expr string   `json:"expr"`
	Time string   `json:"eval_time"`
	Want []sample `json:"exp_samples"`
}

type sample struct {
	Labels string `json:"labels"`
	Value  int    `json:"value"`
}

// ruleTest expects a critical alert for an outage, a mere warning for any other fault, and none for
// no fault.
func (f fault) ruleTest(input []series) ruleTest {
	expect := func(expr string, isTrue bool) exprTest {
		want := sample{Labels: "{}"}
		if isTrue {
			want.Value = 1
		}
		return exprTest{expr + " or vector(0)", "8m", []sample{want}}
	}
	return ruleTest{f.name, "1m", input, []exprTest{
		expect(`max(ALERTS{alertstate="firing",severity="critical"})`, f.level == concern.Outage),
		expect(`max(ALERTS{alertstate="firing"})`, f.level != concern.OK),
	}}
}

func runRuleTests(t *testing.T, tests []ruleTest) {
	t.Helper()
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		t.Skip("promtool is not installed")
	}
	rules, err := filepath.Abs("../../deploy/prometheus/alerts.yml")
	assert.Must(t, err)
	text, err := json.Marshal(map[string]any{"rule_files": []string{rules}, "evaluation_interval": "1m", "tests": tests}) // JSON is YAML.
	assert.Must(t, err)
	file := filepath.Join(t.TempDir(), "tests.yml")
	assert.Must(t, os.WriteFile(file, text, 0o600))
	out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", file).CombinedOutput()
	if err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
