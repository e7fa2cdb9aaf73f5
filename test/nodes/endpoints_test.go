package nodes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/transport/mem"
)

// A farm is a caller at the first address, and servers of web at the following ones.
type farm struct {
	t       *testing.T
	network *mem.Network
	caller  *selkie.Node
	servers []*selkie.Node
}

func onFarm(t *testing.T, servers int, test func(*farm)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &farm{t: t, network: mem.NewNetwork()}
		f.network.Latency = time.Millisecond
		f.caller = nodetest.Start(t, f.network, parttest.Addr(0))
		for i := 1; i <= servers; i++ {
			f.servers = append(f.servers, f.serve(i, fmt.Sprint("web-", i), 80))
		}
		time.Sleep(20 * time.Second)
		test(f)
	})
}

func (f *farm) serve(host int, name string, ports ...uint16) *selkie.Node {
	return nodetest.Start(f.t, f.network, parttest.Addr(host), nodetest.Seeds(parttest.Addr(0)), func(c *selkie.Config) {
		c.Name = name
		for _, port := range ports {
			c.Services = append(c.Services, selkie.Service{Name: "web", Addr: netip.AddrPortFrom(netip.Addr{}, port)})
		}
	})
}

func (f *farm) cutOff(n *selkie.Node) {
	at := n.Self().Addr()
	cutWhere(f.network, func(from, to netip.AddrPort) bool { return from == at || to == at })
}

func (f *farm) resolve() selkie.EndpointSet {
	f.t.Helper()
	set, err := f.caller.Resolve(f.t.Context(), "web")
	assert.Must(f.t, err)
	return set
}

// hostsOf returns the last numbers of the IPs of some endpoints, with a question mark for each
// stale one.
func hostsOf(endpoints []selkie.Endpoint) string {
	var words []string
	for _, e := range endpoints {
		words = append(words, hostWord(e.Addr, e.Stale))
	}
	return strings.Join(words, " ")
}

func hostWord(at netip.AddrPort, isStale bool) string {
	if isStale {
		return fmt.Sprint(at.Addr().As4()[3], "?")
	}
	return fmt.Sprint(at.Addr().As4()[3])
}

// listedBy is hostsOf for the answer of the HTTP API.
func listedBy(t *testing.T, api http.Handler) string {
	t.Helper()
	answer := httptest.NewRecorder()
	api.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/api/v1/services/web", nil))
	var offers []struct {
		Addr  netip.AddrPort `json:"addr"`
		Stale bool           `json:"stale"`
	}
	assert.Must(t, json.Unmarshal(answer.Body.Bytes(), &offers))
	var words []string
	for _, o := range offers {
		words = append(words, hostWord(o.Addr, o.Stale))
	}
	return strings.Join(words, " ")
}

// recordSets returns a function that takes the sets that a sequence has yielded since its last
// call.
func recordSets(sequence iter.Seq[selkie.EndpointSet]) (take func() []string) {
	var mu sync.Mutex
	var sets []string
	go func() {
		for set := range sequence {
			mu.Lock()
			sets = append(sets, hostsOf(set.All()))
			mu.Unlock()
		}
	}()
	return func() (taken []string) {
		synctest.Wait()
		mu.Lock()
		defer mu.Unlock()
		taken, sets = sets, nil
		return taken
	}
}

func TestCallerThatLosesGossipKeepsItsEndpoints(t *testing.T) {
	t.Parallel()
	onFarm(t, 4, func(f *farm) {
		api, take := server.New(f.caller, server.Config{}), recordSets(f.caller.WatchEndpoints(f.t.Context(), "web"))
		f.cutOff(f.caller)
		for range 300 {
			synctest.Sleep(time.Second)
			assert.Equal(f.t, "the endpoints of the API", listedBy(f.t, api), hostsOf(f.resolve().All()))
		}
		assert.Equal(f.t, "endpoints", hostsOf(f.resolve().All()), "2? 3? 4? 5?")
		cutWhere(f.network, nil)
		time.Sleep(time.Minute)
		sets := take()
		assert.Equal(f.t, "the last set", sets[len(sets)-1], "2 3 4 5")
		assert.Equal(f.t, "an empty set", slices.Contains(sets, ""), false)
	})
}

func TestEndpointOfARestartingAgentStaysForHalfAMinute(t *testing.T) {
	t.Parallel()
	onFarm(t, 1, func(f *farm) {
		take, agent := recordSets(f.caller.WatchEndpoints(f.t.Context(), "web")), f.servers[0]
		assert.Must(f.t, agent.SetTag(servicetag.Restarting, time.Now().UTC().Format(time.RFC3339)))
		time.Sleep(time.Second)
		assert.Must(f.t, errors.Join(agent.Leave(f.t.Context()), agent.Close()))
		time.Sleep(servicetag.RestartTime - time.Second)
		assert.Equal(f.t, "sets during the restart", take(), []string{"2", "2?"})
		time.Sleep(3 * time.Second)
		assert.Equal(f.t, "sets after its time", take(), []string{""})
	})
}

func TestWatchOfEndpointsYieldsOnlyChanges(t *testing.T) {
	t.Parallel()
	onFarm(t, 3, func(f *farm) {
		take, first := recordSets(f.caller.WatchEndpoints(f.t.Context(), "web")), f.servers[0]
		assert.Equal(f.t, "first set", take(), []string{"2 3 4"})
		web := selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("0.0.0.0:80")}
		failing := web
		failing.Failure = "no database"
		for _, step := range []struct {
			name string
			do   func() error
			want []string
		}{
			{"another tag", func() error { return first.SetTag("colour", "blue") }, nil},
			{"another service", func() error { return first.Offer(selkie.Service{Name: "db", Addr: web.Addr}) }, nil},
			{"a weight", func() error { return first.SetTag("weight", "2") }, []string{"2 3 4"}},
			{"a failure", func() error { return first.Offer(failing) }, []string{"3 4"}},
			{"a recovery", func() error { return first.Offer(web) }, []string{"2 3 4"}},
			{"a drain", func() error { return first.Drain("") }, []string{"3 4"}},
			{"a crash", f.servers[1].Close, []string{"4"}},
		} {
			assert.Must(f.t, step.do())
			time.Sleep(10 * time.Second)
			assert.Equal(f.t, "sets after "+step.name, take(), step.want)
		}
	})
}

func TestFrozenServerIsAvoidedBeforeItsVerdict(t *testing.T) {
	t.Parallel()
	onFarm(t, 4, func(f *farm) {
		api := server.New(f.caller, server.Config{})
		f.cutOff(f.servers[3])
		for f.resolve().Len() == 4 {
			time.Sleep(10 * time.Millisecond)
		}
		var usable []string
		for _, at := range nodetest.Usable(f.caller, "web") {
			usable = append(usable, hostWord(at, false))
		}
		assert.Equal(f.t, "usable offers", usable, []string{"2", "3", "4", "5"})
		assert.Equal(f.t, "endpoints", []string{hostsOf(f.resolve().All()), listedBy(f.t, api)}, []string{"2 3 4", "2 3 4"})
	})
}

func TestNodeThatCannotKnowHasNoEmptySet(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &farm{t: t, network: mem.NewNetwork()}
		f.network.Latency = time.Millisecond
		cutWhere(f.network, func(_, _ netip.AddrPort) bool { return true })
		f.caller = nodetest.Start(t, f.network, parttest.Addr(1), nodetest.Seeds(parttest.Addr(0)))
		f.serve(0, "web", 80)
		take := recordSets(f.caller.WatchEndpoints(t.Context(), "web"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := f.caller.Resolve(ctx, "web")
		assert.Equal(t, "while it joins, the deadline ends the wait", errors.Is(err, context.DeadlineExceeded), true)

		_, err = f.caller.Resolve(t.Context(), "web")
		assert.Equal(t, "once it has given up, it blames the seeds", err != nil && strings.Contains(err.Error(), "no seed has answered"), true)
		cutWhere(f.network, nil)
		time.Sleep(time.Minute)
		assert.Equal(t, "sets", take(), []string{"1"})

		assert.Must(t, f.caller.Leave(t.Context()))
		assert.Equal(t, "endpoints after a leave", hostsOf(f.resolve().All()), "1")
		assert.Must(t, f.caller.Close())
		_, err = f.caller.Resolve(t.Context(), "web")
		assert.Equal(t, "error of a closed node", errors.Is(err, selkie.ErrClosed), true)
	})
}

func TestKeyGoesToItsOwnerOrToTheNextThatCanServe(t *testing.T) {
	t.Parallel()
	long.Only(t)
	onFarm(t, 40, func(f *farm) {
		for i, n := range f.servers {
			assert.Must(f.t, n.SetTags(map[string]string{"weight": fmt.Sprint(i % 4), "zone": fmt.Sprint(i % 3)}))
		}
		f.serve(50, "web-2", 80) // a namesake
		time.Sleep(10 * time.Second)
		membersOf := func(endpoints []selkie.Endpoint) (members []selkie.Member) {
			for _, e := range endpoints {
				members = append(members, e.Member())
			}
			return members
		}
		for _, key := range someKeys() {
			assert.Equal(f.t, "order of "+key, membersOf(f.resolve().ForKey(key, 99)), f.caller.OwnersOf("web", key, 99))
		}
		failing := f.servers[1]
		assert.Must(f.t, failing.Offer(selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("0.0.0.0:80"), Failure: "no database"}))
		time.Sleep(10 * time.Second)
		for _, key := range someKeys() {
			got, owner := f.resolve().ForKey(key, 1)[0].Member(), f.caller.OwnersOf("web", key, 1)[0]
			assert.Equal(f.t, key+" goes to its owner", got == owner, owner.Addr() != failing.Self().Addr())
		}
	})
}

func TestInstancesOfAMemberDivideItsKeysAndCalls(t *testing.T) {
	t.Parallel()
	onFarm(t, 1, func(f *farm) {
		f.serve(2, "large", 80, 81, 82)
		time.Sleep(time.Second)
		set, byKey, picked := f.resolve(), make(map[netip.AddrPort]int), make(map[netip.AddrPort]int)
		for i := range 1200 {
			order := set.ForKey(fmt.Sprint(i), 9)
			if len(order) != 4 || order[0].Member() == order[1].Member() {
				f.t.Fatalf("the order of key %d is %v", i, order)
			}
			byKey[order[0].Addr]++
			random := set.Pick(9)
			picked[random[0].Addr]++
			if two := set.Pick(2); two[0].Member() == two[1].Member() {
				f.t.Fatalf("a pick has %v twice", two[0].Member())
			}
			slices.SortFunc(random, func(a, b selkie.Endpoint) int { return a.Addr.Compare(b.Addr) })
			assert.Equal(f.t, "a pick of all", random, set.All())
		}
		if len(byKey) != 4 || slices.Min(slices.Collect(maps.Values(byKey))) < 150 || len(picked) != 4 || slices.Min(slices.Collect(maps.Values(picked))) < 200 {
			f.t.Errorf("keys go to %v, and calls to %v", byKey, picked)
		}
		var empty selkie.EndpointSet
		assert.Equal(f.t, "endpoints of nothing", len(empty.All())+len(empty.Pick(1))+len(empty.ForKey("key", 1))+len(set.Pick(-1))+len(set.ForKey("key", 0)), 0)
	})
}

func TestServicesOfTheConfigKeepTheirKeysInARestart(t *testing.T) {
	t.Parallel()
	onFarm(t, 3, func(f *farm) {
		seen := recordSnapshots(f.caller.WatchOwnersOf(f.t.Context(), "web"))
		before := seen.latest()
		assert.Must(f.t, f.servers[0].Close())
		f.serve(1, "web-1", 80)
		time.Sleep(10 * time.Second)
		seen.latest()
		for _, o := range seen.all {
			for _, key := range someKeys() {
				assert.Equal(f.t, "owner of "+key, o.Owners(key, 1)[0].Name(), before.Owners(key, 1)[0].Name())
			}
		}
		_, err := selkie.Start(f.t.Context(), selkie.Config{Services: []selkie.Service{{Name: "Web"}}})
		assert.Equal(f.t, "a bad service is refused", err != nil && strings.Contains(err.Error(), "Config.Services"), true)
	})
}

func TestNameStandsForTheSuccessorOfAMemberThatHasMoved(t *testing.T) {
	t.Parallel()
	onFarm(t, 4, func(f *farm) {
		old, events := f.servers[1].Self().Addr(), nodetest.Record(f.t, f.caller)
		f.cutOff(f.servers[1])
		time.Sleep(time.Millisecond)
		successor := f.serve(7, "web-2", 80).Self().Addr()
		for range 300 {
			time.Sleep(100 * time.Millisecond)
			if m, _ := f.caller.MemberNamed("web-2"); m.State != selkie.Alive {
				f.t.Fatalf("web-2 is %v", m)
			}
		}
		about := events.About(old.String())
		down := about[len(about)-1]
		moved, hasMoved := f.caller.MovedTo(down.Member)
		assert.Equal(f.t, "the last event and its move", fmt.Sprint(down.Kind, hasMoved, moved.Addr()), fmt.Sprint(selkie.EventDown, true, successor))
		_, hasMoved = f.caller.MovedTo(moved)
		assert.Equal(f.t, "the successor has moved", hasMoved, false)

		assert.Must(f.t, f.servers[2].Close())
		time.Sleep(time.Minute)
		dead, _ := f.caller.MemberNamed("web-3")
		_, hasMoved = f.caller.MovedTo(dead)
		assert.Equal(f.t, "a dead member has moved", hasMoved, false)
	})
}

// Such a seed was alone at first, so its maps count for nothing until it has compared them with an
// older member.
func TestCallerJoinsAtOnceThroughASeedThatStartedLast(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &farm{t: t, network: mem.NewNetwork()}
		f.network.Latency = time.Millisecond
		for _, host := range []int{1, 2, 0} {
			f.serve(host, fmt.Sprint("web-", host), 80)
			time.Sleep(time.Second / 2)
		}
		time.Sleep(15 * time.Second)
		for host := 3; host < 8; host++ {
			began := time.Now()
			f.caller = f.serve(host, "caller")
			assert.Equal(t, "endpoints", hostsOf(f.resolve().All()), "1 2 3")
			if waited := time.Since(began); waited > 200*time.Millisecond {
				t.Errorf("caller %d waited for %v", host, waited)
			}
		}
	})
}

// getJSON decodes an answer of the HTTP API.
func getJSON[T any](t *testing.T, api http.Handler, path string) (answer T) {
	t.Helper()
	recorder := httptest.NewRecorder()
	api.ServeHTTP(recorder, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/api/v1/"+path, nil))
	assert.Must(t, json.Unmarshal(recorder.Body.Bytes(), &answer))
	return answer
}

func TestEverySurfaceSaysWhyAnEndpointIsAvoided(t *testing.T) {
	t.Parallel()
	onFarm(t, 4, func(f *farm) {
		const why = "its member does not answer pings"
		api := server.New(f.caller, server.Config{})
		ends := []netip.AddrPort{f.caller.Self().Addr(), f.servers[1].Self().Addr()}
		cutWhere(f.network, func(from, to netip.AddrPort) bool { return slices.Contains(ends, from) && slices.Contains(ends, to) })
		time.Sleep(time.Minute)
		assert.Equal(f.t, "endpoints", []string{hostsOf(f.resolve().All()), listedBy(f.t, api)}, []string{"2 4 5", "2 4 5"})

		offer := getJSON[[]client.Service](f.t, api, "services/web?all=true")[1]
		assert.Equal(f.t, "the offer", fmt.Sprint(offer.Usable, offer.Avoided, " ", offer.Reason), "true true "+why)
		for _, path := range []string{"overview", "overview/service?name=web"} {
			page := string(getJSON[json.RawMessage](f.t, api, path))
			assert.Equal(f.t, path+" has the reason", strings.Contains(page, why), true)
		}
		health := string(getJSON[json.RawMessage](f.t, api, "health"))
		if !strings.Contains(health, "This agent cannot reach web on web-2") || !strings.Contains(health, `"warning"`) {
			f.t.Errorf("the health is %s", health)
		}

		cutWhere(f.network, nil)
		time.Sleep(2 * time.Second)
		assert.Equal(f.t, "the offer after the repair", getJSON[[]client.Service](f.t, api, "services/web?all=true")[1].Avoided, false)
	})
}

func TestSilentServerStaysAvoidedWhenItsWitnessDrains(t *testing.T) {
	t.Parallel()
	onFarm(t, 8, func(f *farm) {
		ends := []netip.AddrPort{f.caller.Self().Addr(), f.servers[0].Self().Addr()}
		cutWhere(f.network, func(from, to netip.AddrPort) bool { return slices.Contains(ends, from) && slices.Contains(ends, to) })
		time.Sleep(time.Minute)
		for _, n := range f.servers[1:7] {
			assert.Must(f.t, n.Drain(""))
			time.Sleep(2 * time.Second)
			assert.Equal(f.t, "the silent server is listed", strings.HasPrefix(hostsOf(f.resolve().All()), "2"), false)
		}
		assert.Must(f.t, f.servers[7].Drain(""))
		time.Sleep(2 * time.Second)
		assert.Equal(f.t, "the last endpoint", hostsOf(f.resolve().All()), "2")

		api := server.New(f.caller, server.Config{})
		offer := getJSON[[]client.Service](f.t, api, "services/web?all=true")[0]
		assert.Equal(f.t, "its offer", fmt.Sprint(offer.Usable, offer.Avoided, offer.Silent, " ", offer.Reason),
			"true false true its member does not answer pings, but gets calls because too few others answer")
		health := string(getJSON[json.RawMessage](f.t, api, "health"))
		if !strings.Contains(health, "This agent cannot reach web on web-1") || strings.Contains(health, `"outage"`) {
			f.t.Errorf("the health is %s", health)
		}
	})
}

func TestMembersThatHaveMovedDoNotMakeTheCallerCutOff(t *testing.T) {
	t.Parallel()
	onFarm(t, 4, func(f *farm) {
		var off []netip.AddrPort
		switchOff := func(n *selkie.Node) {
			off = append(slices.Clone(off), n.Self().Addr())
			isOff := off
			cutWhere(f.network, func(from, to netip.AddrPort) bool { return slices.Contains(isOff, from) || slices.Contains(isOff, to) })
		}
		for _, n := range f.servers {
			switchOff(n)
		}
		time.Sleep(time.Second)
		var successors []*selkie.Node
		for i := range f.servers {
			successors = append(successors, f.serve(10+i, fmt.Sprint("web-", 1+i), 80))
		}
		assert.Must(f.t, successors[0].Offer(selkie.Service{Name: "db", Addr: nodetest.Web.Addr}))
		time.Sleep(3 * time.Minute)
		switchOff(successors[0])
		time.Sleep(time.Minute)
		db, err := f.caller.Resolve(f.t.Context(), "db")
		assert.Must(f.t, err)
		assert.Equal(f.t, "the endpoints of web and db", []string{hostsOf(f.resolve().All()), hostsOf(db.All())}, []string{"12 13 14", ""})
	})
}
