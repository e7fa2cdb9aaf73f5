package main

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
	"github.com/selkie-go/selkie/presence"
)

// A subject is a node with all surfaces through which it says whether it knows its cluster.
type subject struct {
	t        *testing.T
	node     *selkie.Node
	presence *presence.Table
	api      http.Handler
}

// RoundTrip answers from memory.
func (s *subject) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil { // A server always provides one.
		r = r.Clone(r.Context())
		r.Body = http.NoBody
	}
	w := httptest.NewRecorder()
	s.api.ServeHTTP(w, r)
	return w.Result(), nil
}

func (s *subject) get(route string) (status int, body string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Millisecond)
	defer cancel()
	w := httptest.NewRecorder()
	s.api.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/api/v1/"+route, nil))
	return w.Code, w.Body.String()
}

func (s *subject) run(args ...string) (code int, stderr string) {
	code, _, stderr = s.runWith("", args...)
	return code, stderr
}

// runNow is like run, but does not let the agent wait until it knows more.
func (s *subject) runNow(args ...string) (code int, stderr string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Millisecond)
	defer cancel()
	code, _, stderr = s.runIn(ctx, "", args...)
	return code, stderr
}

func (s *subject) runWith(input string, args ...string) (code int, stdout, stderr string) {
	return s.runIn(s.t.Context(), input, args...)
}

func (s *subject) runIn(ctx context.Context, input string, args ...string) (code int, stdout, stderr string) {
	c, err := client.New("http://localhost", client.Options{HTTPClient: &http.Client{Transport: s}})
	assert.Must(s.t, err)
	var out, said bytes.Buffer
	a := &app{in: strings.NewReader(input), out: &out, err: &said, remote: &remote{Client: c, name: "http://localhost"}}
	root := a.root()
	root.SetArgs(args)
	if err := root.ExecuteContext(ctx); err != nil {
		return a.code(err, false), out.String(), said.String() + err.Error()
	}
	return exit.Done, out.String(), said.String()
}

// answers returns for each surface whether it treats the node as one that knows its cluster.
func (s *subject) answers() map[string]bool {
	ended, cancel := context.WithCancel(s.t.Context())
	cancel()
	_, unresolved := s.node.Resolve(ended, "absent")
	answers := map[string]bool{
		"KnowsCluster": s.node.KnowsCluster() == nil,
		"Resolve":      unresolved == nil,
		"presence":     s.presence.Ready() == nil,
	}
	for _, route := range []string{"services?watch=true", "maps/m?watch=batches", "owners?key=k", "maps/absent", "overview/maps?name=absent"} {
		status, _ := s.get(route)
		answers[route] = status == http.StatusOK
	}
	_, events := s.get("events")
	answers["events"] = strings.Contains(events, `"complete":true`)
	_, health := s.get("health")
	answers["health"] = strings.Contains(health, `"health":"ok"`) && !strings.Contains(health, "not found its cluster")
	code, _ := s.runNow("services")
	answers["selkie services"] = code == exit.Done || code == exit.Nothing
	code, _ = s.runNow("map", "get", "m", "absent")
	answers["selkie map get"] = code == exit.Nothing
	code, said := s.runNow("map", "list", "m")
	answers["selkie map list"] = code == exit.Done && said == ""
	_, said = s.runNow("members", "--name", "absent")
	answers["selkie members"] = !strings.Contains(said, incompleteWarning)
	return answers
}

func TestAllSurfacesAgreeWhetherAMemberKnowsItsCluster(t *testing.T) {
	t.Parallel()
	const self, refusing, silent, running = "10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1", "10.0.0.4:1"
	const soon, later, never = 400 * time.Millisecond, 10500 * time.Millisecond, time.Hour
	for name, c := range map[string]struct {
		seeds        []string
		isStrict     bool
		ready, knows time.Duration
	}{
		"without seeds":                   {knows: 5 * time.Second},
		"as its only seed":                {seeds: []string{self}, ready: soon, knows: 5 * time.Second},
		"with a running seed":             {seeds: []string{silent, running}, ready: soon, knows: soon},
		"with a strict proof":             {seeds: []string{self, refusing}, isStrict: true, ready: soon, knows: soon},
		"as a seed, if the others refuse": {seeds: []string{self, refusing}, ready: soon, knows: later},
		"as a seed, beside a silent one":  {seeds: []string{self, refusing, silent}, ready: never, knows: never},
		"as no seed, if the seeds refuse": {seeds: []string{refusing}, ready: never, knows: never},
		"strictly, beside a silent seed":  {seeds: []string{self, silent}, isStrict: true, ready: never, knows: never},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := nodetest.NewSimulatedLAN()
				assert.Must(t, network.Host(netip.MustParseAddrPort(refusing)).Listen().Close())
				network.Host(netip.MustParseAddrPort(silent)).PowerOff()
				other := nodetest.Start(t, network, running)
				began := time.Now()
				s := newSubject(t, network, self, func(cfg *selkie.Config) {
					cfg.Seeds = c.seeds
					cfg.StrictBootstrap = c.isStrict
				})
				for _, at := range []time.Duration{soon, 9 * time.Second, later, time.Minute} {
					time.Sleep(time.Until(began.Add(at)))
					assert.Equal(t, "ready after "+at.String(), s.node.Ready() == nil, at >= c.ready)
					for surface, knows := range s.answers() {
						assert.Equal(t, surface+" after "+at.String(), knows, at >= c.knows)
					}
				}
				if err := s.node.KnowsCluster(); !c.isStrict && err != nil && !strings.Contains(err.Error(), "to run alone") {
					t.Errorf("the error does not say how to run alone: %v", err)
				}

				assert.Must(t, other.SetSeeds([]string{self}))
				time.Sleep(5 * time.Second)
				for surface, knows := range s.answers() {
					assert.Equal(t, surface+" after it has met a member", knows || surface == "health", true)
				}
			})
		})
	}
}

func newSubject(t *testing.T, network *simnet.Network, at string, configure func(*selkie.Config)) *subject {
	t.Helper()
	node := nodetest.Start(t, network, at, configure)
	assert.Must(t, node.Map("m").Set("k", nil))
	table, err := presence.Open(node, "online")
	assert.Must(t, err)
	return &subject{t: t, node: node, presence: table, api: server.New(node, server.Config{})}
}

func TestListingOfAMapIsWholeOrSaysThatItIsNot(t *testing.T) {
	t.Parallel()
	const seed, self, entries = "10.0.0.1:1", "10.0.0.2:1", 20
	for name, absence := range map[string]time.Duration{"while it joins": 0, "after it has given up on its seed": time.Minute} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := nodetest.NewSimulatedLAN()
				source := nodetest.Start(t, network, seed, nodetest.WithUpload(200<<10))
				for i := range entries {
					assert.Must(t, source.Map("m").Set(string(rune('A'+i)), make([]byte, 60<<10)))
				}
				nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(seed))
				s := newSubject(t, network, self, nodetest.Seeds(seed))
				time.Sleep(absence)
				network.Change(func(c *simnet.Conditions) { c.Cut = nil })
				wasPartial := false
				for ; s.node.Maps()["m"] <= entries; time.Sleep(100 * time.Millisecond) {
					hasPart := s.node.Maps()["m"] > 1
					code, said := s.runNow("map", "list", "m")
					if s.node.Maps()["m"] > entries {
						break
					}
					if code == exit.Done && (hasPart || said == "") {
						t.Fatalf("%d entries are listed with success, and the warning %q", s.node.Maps()["m"], said)
					}
					wasPartial = wasPartial || hasPart
				}
				assert.Equal(t, "the copy was seen in progress", wasPartial, true)
			})
		})
	}
}
