package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/transport/mem"
)

func wantInAnswer(t *testing.T, s *Server, path string, wants ...string) {
	t.Helper()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/api/v1/"+path, nil))
	for _, want := range wants {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s lacks %s: %s", path, want, w.Body)
		}
	}
}

func TestPageGetsEndpointsEntriesAndPlainNames(t *testing.T) {
	nodetest.WithPair(t, func(t *testing.T, a, b *selkie.Node) {
		t.Helper()
		s := New(a, Config{CheckOutput: func(string, uint16) string { return "no\x1b[0m\ndatabase" }})
		failing := selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("0.0.0.0:80"), Failure: "status 500"}
		assert.Must(t, a.Offer(failing))
		assert.Must(t, b.Offer(nodetest.Web))
		assert.Must(t, b.SetTags(map[string]string{"motto": "Now $5"}))
		assert.Must(t, b.Map("a/b").Set("k", []byte{0}))
		time.Sleep(5 * time.Second)
		wantInAnswer(t, s, "overview/service?name=web", `"state":"not usable","reason":"status 500","output":"no\\x1b[0m\ndatabase"},{`, `"state":"usable"}]`)
		wantInAnswer(t, s, "overview/service?name=No", "not a valid service name")
		wantInAnswer(t, s, "overview/maps", `[{"name":"a/b","shown":"a/b","keys":1}]`)
		wantInAnswer(t, s, "overview/maps?name=a%2Fb", `{"key":"k","value":"00","bytes":1,"binary":true}`)
		wantInAnswer(t, s, "overview/maps?name=a&offset=-1", "offset must be")
		wantInAnswer(t, s, "overview", `"motto":"'Now $5'"`, `"kind":"service","name":"web"`)
		wantInAnswer(t, s, "overview?text=plain", `"motto":"Now $5"`)
		assert.Must(t, a.Drain("new kernel"))
		time.Sleep(time.Second)
		wantInAnswer(t, s, "overview", `"kind":"drain"`)
	})
}

func TestPageOfAMemberThatHasNotJoinedKnowsNothing(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		t.Helper()
		s := New(n, Config{})
		wantInAnswer(t, s, "overview/maps", "does not know the maps")
		wantInAnswer(t, s, "overview/maps?name=m", "does not know the maps")
		wantInAnswer(t, s, "overview/service?name=web", "does not know the services")
		wantInAnswer(t, s, "health", `"health":"failure","headline":"This agent is not ready"`)
	}, nodetest.Seeds("10.9.9.9:1"))
}

func TestOverviewsShareOneQuestionToSlowVoters(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		t.Helper()
		var questions atomic.Int64
		s := New(n, Config{HasLeases: func() bool { return true }, Leases: func(context.Context) client.Leader {
			questions.Add(1)
			time.Sleep(3 * time.Second)
			return client.Leader{Founded: true, Unavailable: "no majority"}
		}})
		began := time.Now()
		for range 5 {
			wantInAnswer(t, s, "overview", `"holders":null,"unavailable":"the voters have not answered yet"`)
		}
		assert.Equal(t, "the time of five overviews", time.Since(began), 5*leasePatience)
		assert.Equal(t, "questions", questions.Load(), 1)
		time.Sleep(2 * time.Second)
		wantInAnswer(t, s, "health", "The voters do not answer", "unknown: no majority")
		synctest.Sleep(3 * time.Second)
	})
}

// BenchmarkOverview has 1,000 members that offer three of 100 services each.
func BenchmarkOverview(b *testing.B) {
	members := make([]selkie.Member, 1000)
	for i := range members {
		const offers = `"selkie.service.s%d":"0.0.0.0:80","selkie.service.t%d":"0.0.0.0:81","selkie.service.u%d":"0.0.0.0:82"`
		text := fmt.Appendf(nil, `{"name":"m%d","addr":"10.0.%d.%d:1","generation":1,"state":"alive","tags":{"zone":"a",`+offers+`}}`, i, i/250, i%250+1, i%34, i%33, i%33)
		assert.Must(b, json.Unmarshal(text, &members[i]))
	}
	conn, err := mem.NewNetwork().Listen(netip.MustParseAddrPort("10.1.0.1:1"))
	assert.Must(b, err)
	node, err := selkie.Start(b.Context(), selkie.Config{Transport: conn})
	assert.Must(b, err)
	defer node.Close()
	s := New(node, Config{})
	for b.Loop() {
		Answer(httptest.NewRecorder(), s.sceneOf(s.newInventory(members, nil), escape.Plain, true).Overview(explain.Agent{}))
	}
}

func TestWhyFindsANameThatNeedsQuotes(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		s := New(n, Config{})
		for _, query := range []string{"web%201", "web%201&text=plain", "%27web%201%27"} {
			wantInAnswer(t, s, "why?member="+query, " is alive")
		}
	}, func(c *selkie.Config) { c.Name = "web 1" })
}
