package server

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/transport/mem"
)

// mirrorRoutes are the streams of JSON lines that a client can mirror.
var mirrorRoutes = []string{"services?watch=true", "services/web?watch=true", "maps/m?watch=batches"}

// A follower is the client of a stream, for tests in virtual time.
type follower struct {
	t    *testing.T
	conn net.Conn

	mu       sync.Mutex
	lines    []string // not taken yet
	hasEnded bool
}

// ask sends a request for a route, and reads nothing of the answer.
func ask(t *testing.T, s *Server, route string, headers ...string) *follower {
	t.Helper()
	ours, theirs := net.Pipe()
	listener, server := make(pipeListener, 1), &http.Server{Handler: s, ReadHeaderTimeout: time.Hour}
	listener <- theirs
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _, _ = ours.Close(), server.Close() })
	_, err := fmt.Fprintf(ours, "GET /api/v1/%s HTTP/1.1\r\nHost: localhost\r\n%s\r\n", route, strings.Join(headers, ""))
	assert.Must(t, err)
	return &follower{t: t, conn: ours}
}

// open reads the head of the answer, and returns its body.
func (f *follower) open() io.Reader {
	f.t.Helper()
	answer, err := http.ReadResponse(bufio.NewReader(f.conn), nil)
	assert.Must(f.t, err)
	f.t.Cleanup(func() { _, _ = f.conn.Close(), answer.Body.Close() })
	if answer.StatusCode != http.StatusOK {
		f.t.Fatalf("the status is %s", answer.Status)
	}
	return answer.Body
}

// read collects the lines of a body in the background.
func (f *follower) read(body io.Reader) {
	go func() {
		for lines := bufio.NewScanner(body); lines.Scan(); {
			f.mu.Lock()
			f.lines = append(f.lines, lines.Text())
			f.mu.Unlock()
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.hasEnded = true
	}()
}

func follow(t *testing.T, s *Server, route string, headers ...string) *follower {
	t.Helper()
	f := ask(t, s, route, headers...)
	f.read(f.open())
	return f
}

// after lets some time pass, and takes the lines that have arrived.
func (f *follower) after(d time.Duration) (lines []string) {
	synctest.Sleep(d)
	f.mu.Lock()
	defer f.mu.Unlock()
	lines, f.lines = f.lines, nil
	return lines
}

// lists is like after for a stream of services. It returns a short form of each list.
func (f *follower) lists(d time.Duration) (lists []string) {
	f.t.Helper()
	for _, line := range f.after(d) {
		if line != "" {
			lists = append(lists, shortList(f.t, line))
		}
	}
	return lists
}

func shortList(t *testing.T, text string) string {
	t.Helper()
	var offers []client.Service
	assert.Must(t, json.Unmarshal([]byte(text), &offers))
	var words []string
	for _, o := range offers {
		words = append(words, o.Addr.String())
		if o.Stale {
			words = append(words, "stale")
		}
	}
	return strings.Join(words, " ")
}

// snapshots is like after for a stream of events. It describes the snapshots, and returns the last
// id.
func (f *follower) snapshots(d time.Duration) (snapshots []string, id string) {
	f.t.Helper()
	for _, line := range f.after(d) {
		field, value, _ := strings.Cut(line, ": ")
		var e client.Event
		switch field {
		case "id":
			id = value
		case "data":
			assert.Must(f.t, json.Unmarshal([]byte(value), &e))
		}
		if e.Kind == "snapshot" {
			snapshots = append(snapshots, fmt.Sprintf("%d members, complete %t", len(e.Members), !e.Incomplete))
		}
	}
	return snapshots, id
}

func offeringWeb(c *selkie.Config) { c.Services = []selkie.Service{nodetest.Web} }

func webAt(port uint16) selkie.Service {
	return selkie.Service{Name: "web", Addr: netip.AddrPortFrom(netip.Addr{}, port)}
}

// soon is less than reviewInterval, so that only an event can cause a line in this time.
const soon = reviewInterval / 4

func TestStreamOfServicesHasTheWholeListAfterEachChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.Pair(t, mem.NewNetwork())
		s := New(a, Config{})
		web, every, offers := follow(t, s, "services/web?watch=true"), follow(t, s, "services?watch=true"), follow(t, s, "services/web?watch=true&all=true")
		assert.Equal(t, "at first", web.after(soon), []string{"[]"})
		assert.Must(t, a.Offer(nodetest.Web))
		ours, theirs := a.Self().Addr().Addr().String()+":8080", b.Self().Addr().Addr().String()+":8080"
		assert.Equal(t, "after an offer", web.lists(soon), []string{ours})
		assert.Must(t, b.Offer(nodetest.Web))
		assert.Equal(t, "after that of another member", web.lists(5*time.Second), []string{ours + " " + theirs})
		assert.Must(t, b.Offer(selkie.Service{Name: "db", Addr: netip.MustParseAddrPort("10.9.9.9:5432")}))
		assert.Equal(t, "after another service", web.lists(5*time.Second), nil)
		assert.Equal(t, "all services", every.lists(0), []string{"", ours, ours + " " + theirs, "10.9.9.9:5432 " + ours + " " + theirs})
		offers.after(0)
		assert.Must(t, a.Drain("update"))
		assert.Equal(t, "after a drain", web.lists(soon), []string{theirs})
		if lines := offers.after(0); len(lines) != 1 || !strings.Contains(lines[0], `"usable":false,"reason":"drained: update"`) {
			t.Errorf("all offers after a drain: %q", lines)
		}
	})
}

func TestStreamOfServicesDropsAnAgentThatNeverReturnsFromARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		a := nodetest.Start(t, network, "10.0.0.1:1", offeringWeb)
		b := nodetest.Start(t, network, "10.0.0.2:1", offeringWeb, nodetest.Seeds("10.0.0.1:1"), func(c *selkie.Config) {
			c.Tags = map[string]string{servicetag.Restarting: time.Now().Format(time.RFC3339)}
		})
		time.Sleep(5 * time.Second)
		f := follow(t, New(a, Config{}), "services/web?watch=true")
		assert.Must(t, b.Leave(t.Context()))
		lists := f.lists(25 * time.Second)
		assert.Equal(t, "during the restart", lists[len(lists)-1], "10.0.0.1:8080 10.0.0.2:8080 stale")
		assert.Equal(t, "after it is overdue", f.lists(7*time.Second), []string{"10.0.0.1:8080"})
	})
}

func TestKeyOrdersEndpointsAndOwnersAsInTheLibrary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Cluster(t, mem.NewNetwork(), 4)
		for _, n := range nodes[1:] {
			assert.Must(t, n.Offer(nodetest.Web))
		}
		nodes[0].Owners("", 1) // The first call adds a tag, which the answers below have.
		time.Sleep(5 * time.Second)
		node, s := nodes[0], New(nodes[0], Config{})
		set, err := node.Resolve(t.Context(), "web")
		assert.Must(t, err)
		for _, key := range []string{"", "a", "b", "c", "d"} {
			var addrs []string
			for _, e := range set.ForKey(key, 3) {
				addrs = append(addrs, e.Addr.String())
			}
			want := strings.Join(addrs, " ")
			assert.Equal(t, "endpoints for "+key, shortList(t, call(t, s, "GET services/web?key="+key)[4:]), want)
			assert.Equal(t, "their stream", follow(t, s, "services/web?watch=true&key="+key).lists(soon), []string{want})
			for query, owners := range map[string][]selkie.Member{
				"":                     node.Owners(key, 1),
				"&count=1024":          node.Owners(key, 4),
				"&count=2&service=web": node.OwnersOf("web", key, 2),
				"&service=db":          {},
			} {
				text, err := json.Marshal(owners)
				assert.Must(t, err)
				assert.Equal(t, "owners of "+key+query, call(t, s, "GET owners?key="+key+query), "200 "+string(text))
			}
		}
	})
}

func TestBadParametersOfMirrorsAndOwnersAreRefused(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		wantAnswers(t, New(n, Config{}), [][2]string{
			{"GET services/web?watch=maybe", "400 watch"},
			{"GET services/web?watch=batches", "400 watch"},
			{"GET services/web?wach=true", "400 wach"},
			{"GET services/Web?watch=true", "400 not a valid service name"},
			{"GET services?key=k", "400 needs a name"},
			{"GET services/web?key=k&all=true", "400 cannot be combined"},
			{"GET maps/m?watch=batch", "400 it may also be batches"},
			{"GET maps/m?watch=Batches", `200 {"snapshot":true,"entries":[]}`},
			{"GET owners", "400 key is missing"},
			{"GET owners?count=2", "400 key is missing"},
			{"GET owners?key=k&key=l", "400 key"},
			{"GET owners?key=k&count=0", "400 count must be from 1 to 1024"},
			{"GET owners?key=k&count=1025", "400 count must be"},
			{"GET owners?key=k&count=two", "400 count must be"},
			{"GET owners?key=k&service=", "400 service"},
			{"GET owners?key=k&service=Web", "400 not a valid service name"},
			{"GET owners?key=k&servce=web", "400 servce"},
			{"GET owners?kye=k", "400 kye"},
		})
	})
}

func TestBatchesBeginWithASnapshotAndGoOnWithChanges(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		const a, b = `{"key":"a","value":"MQ==","value_text":"1"}`, `{"key":"b","value":"Mg==","value_text":"2"}`
		s, m := New(n, Config{}), n.Map("m")
		assert.Must(t, m.Set("b", []byte("2")))
		assert.Must(t, m.Set("a", []byte("1")))
		whole, one, old := follow(t, s, "maps/m?watch=batches"), follow(t, s, "maps/m?watch=batches&key=b"), follow(t, s, "maps/m?watch=true")
		assert.Equal(t, "the snapshot", whole.after(soon), []string{`{"snapshot":true,"entries":[` + a + "," + b + "]}"})
		assert.Must(t, m.Delete("a"))
		assert.Equal(t, "a change", whole.after(soon), []string{`{"snapshot":false,"entries":[{"key":"a","deleted":true}]}`})
		assert.Equal(t, "one key", one.after(0), []string{`{"snapshot":true,"entries":[` + b + "]}"})
		assert.Equal(t, "the stream of single entries", old.after(2*keepAlive), []string{a, b, `{"key":"a","deleted":true}`})
	})
}

// withUnjoined runs a test with the server of a node that offers "web", and whose seed is absent
// for some time. Then join starts the seed, which has the same service and an entry in the map "m".
func withUnjoined(t *testing.T, test func(t *testing.T, s *Server, join func())) {
	t.Helper()
	for name, absence := range map[string]time.Duration{"joining": 0, "given up": time.Minute} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := mem.NewNetwork()
				seed := nodetest.Start(t, network, "10.0.0.1:1", offeringWeb)
				assert.Must(t, seed.Map("m").Set("k", nil))
				cut := nodetest.Around("10.0.0.1:1")
				network.Change(func(n *mem.Network) { n.Lost, n.CutStream = cut, cut })
				s := New(nodetest.Start(t, network, "10.0.0.2:1", offeringWeb, nodetest.Seeds("10.0.0.1:1")), Config{})
				time.Sleep(absence)
				test(t, s, func() { network.Change(func(n *mem.Network) { n.Lost, n.CutStream = nil, nil }) })
			})
		})
	}
}

func TestMemberThatHasNotJoinedGivesNoStateToMirror(t *testing.T) {
	withUnjoined(t, func(t *testing.T, s *Server, join func()) {
		for _, route := range append([]string{"owners?key=k"}, mirrorRoutes...) {
			wantAnswers(t, s, [][2]string{{"GET " + route, "503 this member does not know"}})
		}
		join()
		// The first success of each route has the state of the cluster, however soon it comes.
		wanted := map[string]string{
			"owners?key=k&count=2": "10.0.0.1:1", "services?watch=true": "10.0.0.1:8080", "services/web?watch=true": "10.0.0.1:8080", "maps/m?watch=batches": `"key":"k"`,
		}
		var clients sync.WaitGroup
		for route, want := range wanted {
			clients.Go(func() {
				got := "503"
				for end := time.Now().Add(2 * time.Minute); got[:3] == "503" && time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
					got = call(t, s, "GET "+route)
				}
				if first, _, _ := strings.Cut(got, "\n"); got[:3] != "200" || !strings.Contains(first, want) {
					t.Errorf("%s: got %s, want %s", route, got, want)
				}
			})
		}
		clients.Wait()
	})
}

func TestIncompleteSnapshotIsFollowedByACompleteOne(t *testing.T) {
	withUnjoined(t, func(t *testing.T, s *Server, join func()) {
		complete, f := []string{"2 members, complete true"}, follow(t, s, "events")
		snapshots, early := f.snapshots(soon)
		assert.Equal(t, "before the join", snapshots, []string{"1 members, complete false"})
		resume := func(id string) *follower { return follow(t, s, "events", "Last-Event-ID: "+id+"\r\n") }
		resumed := resume(early)
		join()
		snapshots, late := f.snapshots(2 * time.Minute)
		assert.Equal(t, "after the join", snapshots, complete)
		for name, other := range map[string]*follower{"resumed before the join": resumed, "resumed after it": resume(early), "new": follow(t, s, "events")} {
			snapshots, _ = other.snapshots(soon)
			assert.Equal(t, name, snapshots, complete)
		}
		snapshots, _ = resume(late).snapshots(soon)
		assert.Equal(t, "resumed after the complete snapshot", snapshots, nil)
	})
}

// forEachMirror runs a test for each of mirrorRoutes, with a server that allows one stream.
func forEachMirror(t *testing.T, test func(t *testing.T, s *Server, route string)) {
	t.Helper()
	for _, route := range mirrorRoutes {
		t.Run(route, func(t *testing.T) {
			nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) { test(t, New(n, Config{MaxRequests: 3}), route) })
		})
	}
}

func TestIdleMirrorGetsAnEmptyLineEveryThirtySeconds(t *testing.T) {
	forEachMirror(t, func(t *testing.T, s *Server, route string) {
		f := follow(t, s, route)
		assert.Equal(t, "first lines", len(f.after(time.Second)), 1)
		assert.Equal(t, "later lines", f.after(90*time.Second), []string{"", "", ""})
	})
}

func TestMirrorCountsAsAStreamUntilItsClientIsGone(t *testing.T) {
	forEachMirror(t, func(t *testing.T, s *Server, route string) {
		f := follow(t, s, route)
		wantAnswers(t, s, [][2]string{{"GET " + route, "503 no more than 1"}, {"GET events", "503 no more than 1"}, {"GET services", "200 []"}})
		assert.Must(t, f.conn.Close())
		synctest.Wait()
		wantAnswers(t, s, [][2]string{{"GET " + route, "200 []"}})
	})
}

func TestMirrorEndsWithTheNode(t *testing.T) {
	forEachMirror(t, func(t *testing.T, s *Server, route string) {
		f := follow(t, s, route)
		f.after(soon)
		assert.Must(t, s.node.Close())
		assert.Equal(t, "last lines", f.after(soon), nil)
		assert.Equal(t, "has ended", f.hasEnded, true)
	})
}

func TestMirrorThatIsNotReadEndsAfterAMinuteOrWithTheNode(t *testing.T) {
	for name, wait := range map[string]func(*Server) error{
		"a minute": func(*Server) error { time.Sleep(writeTime); return nil },
		"the node": func(s *Server) error { defer time.Sleep(lastTime); return s.node.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			forEachMirror(t, func(t *testing.T, s *Server, route string) {
				ask(t, s, route).open()
				time.Sleep(soon)
				assert.Equal(t, "streams before", running(s.guard.pools.streams), 1)
				assert.Must(t, wait(s))
				synctest.Wait()
				assert.Equal(t, "streams after", running(s.guard.pools.streams), 0)
			})
		})
	}
}

func TestSlowMirrorSkipsToTheLatestState(t *testing.T) {
	forEachMirror(t, func(t *testing.T, s *Server, route string) {
		f := ask(t, s, route)
		body := f.open()
		for port := range uint16(100) {
			assert.Must(t, s.node.SetServices([]selkie.Service{webAt(1000 + port)}))
			assert.Must(t, s.node.Map("m").Set("k", fmt.Append(nil, ":", 1000+port)))
			time.Sleep(100 * time.Millisecond)
		}
		f.read(body)
		lines := f.after(soon)
		if len(lines) == 0 || len(lines) > 3 || !strings.Contains(lines[len(lines)-1], `:1099"`) {
			t.Errorf("got %q", lines)
		}
	})
}

func TestMemberThatLeavesDoesNotEmptyItsMirrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := nodetest.Pair(t, mem.NewNetwork(), offeringWeb)
		time.Sleep(5 * time.Second)
		f := follow(t, New(a, Config{}), "services/web?watch=true")
		f.after(soon)
		assert.Must(t, a.Leave(t.Context()))
		theirs := b.Self().Addr().Addr().String() + ":8080"
		if lists := f.lists(time.Minute); slices.ContainsFunc(lists, func(list string) bool { return !strings.Contains(list, theirs) }) {
			t.Errorf("got %q", lists)
		}
	})
}
