package admin_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

func offer(t *testing.T, node *selkie.Node, name, failure string) {
	t.Helper()
	assert.Must(t, node.Offer(selkie.Service{Name: name, Addr: netip.AddrPortFrom(netip.Addr{}, 80), Failure: failure}))
}

func TestClientDrainsAndResumesAProgram(t *testing.T) {
	node, _ := pair(t)
	offer(t, node, "web", "")
	offer(t, node, "db", "no disk")
	c, ctx := mount(t, admin.New(node, admin.Options{Public: true, AllowChanges: true}), ""), t.Context()
	lists := func(name string, all bool, want string) {
		t.Helper()
		if got, err := c.Services(ctx, name, all); err != nil || got == nil || fmt.Sprint(got) != want {
			t.Errorf("%q, all %v: got %v, %v; want %s", name, all, got, err, want)
		}
	}
	lists("", false, "[{web 10.0.0.1:80 ann 10.0.0.1:1 true  false false false 0  }]")
	lists("db", false, "[]")
	self, saved, err := c.Drain(ctx, "update")
	if reason, _ := self.Drained(); err != nil || saved || reason != "update" {
		t.Errorf("drained with %q, saved %v: %v", reason, saved, err)
	}
	lists("web", false, "[]")
	lists("", true, "[{db 10.0.0.1:80 ann 10.0.0.1:1 false no disk; drained: update false false false 0  } {web 10.0.0.1:80 ann 10.0.0.1:1 false drained: update false false false 0  }]")
	if self, err = c.Resume(ctx); err != nil || len(nodetest.Usable(node, "web")) != 1 || self.Name() != "ann" {
		t.Errorf("resumed %v: %v", self, err)
	}
	for _, name := range []string{"../members", ".", "web?all"} {
		wantRefusal(t, second(c.Services(ctx, name, false)), http.StatusBadRequest, "not a valid service name")
	}
}

func TestRequestsAboutServicesAreGuarded(t *testing.T) {
	node, _ := pair(t)
	open, locked := admin.Options{Public: true, AllowChanges: true}, admin.Options{AllowChanges: true, Token: "secret"}
	for _, c := range []struct {
		opts          admin.Options
		request, body string
		want          int
	}{
		{admin.Options{Public: true}, "GET services/web", "", http.StatusOK},
		{admin.Options{Public: true}, "POST drain", "", http.StatusForbidden},
		{admin.Options{Public: true}, "POST resume", "", http.StatusForbidden},
		{locked, "GET services", "", http.StatusUnauthorized},
		{locked, "POST drain", "", http.StatusUnauthorized},
		{open, "GET drain", "", http.StatusMethodNotAllowed},
		{open, "GET services/Web", "", http.StatusBadRequest},
		{open, "GET services?all=maybe", "", http.StatusBadRequest},
		{open, "POST drain", `{"reason":"a","member":"bob"}`, http.StatusBadRequest},
		{open, "POST drain?reason=a", "", http.StatusBadRequest},
		{open, "POST resume?service=web", "", http.StatusBadRequest},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		if w := serve(admin.New(node, c.opts), method, "http://localhost/api/v1/"+path, c.body); w.Code != c.want {
			t.Errorf("%s %s with %+v: %d %s", c.request, c.body, c.opts, w.Code, w.Body)
		}
		if _, isDrained := node.Self().Drained(); isDrained {
			t.Fatalf("%s has drained the node", c.request)
		}
	}
}

func TestUsableOffersAreTheEndpointsWhileAMemberDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, other := pair(t)
		h := admin.New(node, admin.Options{Public: true})
		offer(t, other, "web", "")
		time.Sleep(time.Second)
		seen := make(map[string]bool)
		for i := range 300 {
			var all []client.Service
			synctest.Wait()
			assert.Must(t, json.Unmarshal(serve(h, http.MethodGet, "http://localhost/api/v1/services?all", "").Body.Bytes(), &all))
			if isUsable := len(all) == 1 && all[0].Usable; isUsable != (len(nodetest.Usable(node, "web")) == 1) {
				t.Fatalf("the API has %v, and the node %v", all, nodetest.Usable(node, "web"))
			}
			if seen[fmt.Sprint(all)] = true; i == 0 {
				assert.Must(t, other.Close())
			}
			time.Sleep(50 * time.Millisecond)
		}
		if !seen["[{web 10.0.0.2:80 bob 10.0.0.2:1 false its member is down false false false 0  }]"] || !seen["[{web 10.0.0.2:80 bob 10.0.0.2:1 false its process is gone false false false 0  }]"] {
			t.Errorf("saw only %v", seen)
		}
	})
}

func TestOverviewHasReasonsAsPrintableText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, other := pair(t)
		h := admin.New(node, admin.Options{Public: true})
		assert.Must(t, other.SetTag("selkie.service.bad", "nowhere"))
		time.Sleep(time.Second)
		var stats client.Stats
		if assert.Must(t, json.Unmarshal(serve(h, http.MethodGet, "http://localhost/api/v1/stats", "").Body.Bytes(), &stats)); stats.BadServices != 1 {
			t.Errorf("%d bad services", stats.BadServices)
		}
		offer(t, node, "web", "")
		offer(t, other, "web", "a\n\xff")
		assert.Must(t, other.Drain("\x1b[2J<b>"))
		time.Sleep(time.Second)
		var o struct {
			Services []struct {
				Name     string
				Have, Of int
				Text     string
			}
			Drains  []string
			Members []struct{ Tags map[string]string }
		}
		assert.Must(t, json.Unmarshal(serve(h, http.MethodGet, "http://localhost/api/v1/overview", "").Body.Bytes(), &o))
		const want = `[{web 1 2 bob (a\n\xff)}] [bob is drained: \x1b[2J<b>] map[weight:0 zone:a]`
		if got := fmt.Sprint(o.Services, o.Drains, o.Members[1].Tags); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestMemberThatIsCutOffListsStaleOffersAndSaysSo(t *testing.T) {
	nodetest.OnLAN(t, 4, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		h := admin.New(nodes[0], admin.Options{Public: true})
		offer(t, nodes[1], "web", "")
		offer(t, nodes[2], "web", "timeout")
		<-time.After(10 * time.Second)
		self := nodes[0].Self().Addr()
		isCut := func(from, to netip.AddrPort) bool { return from == self || to == self }
		network.Change(func(n *mem.Network) { n.Lost, n.CutStream = isCut, isCut })
		<-time.After(5 * time.Minute)

		var offers []client.Service
		assert.Must(t, json.Unmarshal(serve(h, http.MethodGet, "http://localhost/api/v1/services/web", "").Body.Bytes(), &offers))
		if len(offers) != 1 || offers[0].MemberAddr != nodes[1].Self().Addr() || offers[0].Usable || !offers[0].Stale {
			t.Errorf("the offers are %+v", offers)
		}
		if problems := serve(h, http.MethodGet, "http://localhost/api/v1/problems", "").Body.String(); !strings.Contains(problems, `"kind":"stale"`) {
			t.Errorf("the problems are %s", problems)
		}
	})
}
