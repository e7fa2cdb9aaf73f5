package selkie

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/swim"
)

// pod returns a member that offers web.
func pod(tb testing.TB, name string, at int, generation uint64, tags ...string) Member {
	tb.Helper()
	id, err := swim.NewID(netip.MustParseAddrPort(parttest.Addr(at)), generation)
	assert.Must(tb, err)
	all := map[string]string{"selkie.service.web": "0.0.0.0:8080"}
	for pair := range slices.Chunk(tags, 2) {
		all[pair[0]] = pair[1]
	}
	return Member{ID: id, metadata: metadata.Encode(name, nil, all)}
}

func viewOfPods(members ...Member) *view {
	d := (&view{}).edit()
	for _, m := range members {
		d.set(m)
	}
	return d.done()
}

// namesOfOwners returns the first two owners of many keys.
func namesOfOwners(members ...Member) (all []string) {
	x := new(serviceCache).of(viewOfPods(members...))
	for key := range 2000 {
		for _, m := range x.owners("web", fmt.Sprint(key), 2) {
			all = append(all, m.Name())
		}
	}
	return all
}

func TestKeysOfAServiceFollowTheNamesOfItsMembers(t *testing.T) {
	var pods []Member
	for i := range 40 {
		pods = append(pods, pod(t, fmt.Sprint("pod-", i), i, 1, "zone", fmt.Sprint(i%3), "weight", fmt.Sprint(1+i%2)))
	}
	want, others := namesOfOwners(pods...), slices.Clip(pods[1:])
	assert.Equal(t, "members with keys", len(slices.Compact(slices.Sorted(slices.Values(want)))), len(pods))
	moved, suspect, down, agent := pod(t, "pod-0", 99, 2, "zone", "0"), pods[0], pods[0], pod(t, "agent", 50, 1)
	suspect.State, down.State, agent.metadata = Suspect, Down, metadata.Encode("agent", nil, nil)
	for what, more := range map[string][]Member{
		"it is a suspect":               {suspect},
		"it has moved":                  {moved},
		"its predecessor is a suspect":  {moved, suspect},
		"its predecessor is down":       {moved, down},
		"its predecessor is drained":    {moved, pod(t, "pod-0", 0, 1, "selkie.drained", "")},
		"it fails":                      {pod(t, "pod-0", 0, 1, "zone", "0", "selkie.service.web", "0.0.0.0:8080 refused")},
		"a member offers nothing":       {pods[0], agent},
		"a member has a weight of zero": {pods[0], pod(t, "spare", 50, 1, "weight", "0")},
	} {
		assert.Equal(t, "the owners are the same if "+what, slices.Equal(namesOfOwners(append(others, more...)...), want), true)
	}
}

func TestNamesakesAndNamelessMembersShareTheKeysOfAService(t *testing.T) {
	for _, name := range []string{"", "same"} {
		v := viewOfPods(pod(t, name, 0, 1), pod(t, name, 1, 2), pod(t, name, 2, 3))
		x := new(serviceCache).of(v)
		for key := range 100 {
			assert.Equal(t, "owners", x.owners("web", fmt.Sprint(key), 2), v.owners(fmt.Sprint(key), 2))
		}
	}
}

func TestEndpointsFromReusedPagesAreThoseOfTheView(t *testing.T) {
	var cache serviceCache
	v := viewOfPods()
	for range 1000 {
		m := pod(t, "pod", rand.IntN(150), 1, [][]string{
			nil, {"selkie.drained", ""}, {"selkie.service.web", "0.0.0.0:1 fails"}, {"selkie.service.web", "10.0.0.9:1"}, {"selkie.service.db", "0.0.0.0:1"},
		}[rand.IntN(5)]...)
		m.State = []State{Alive, Alive, Suspect, Down}[rand.IntN(4)]
		d := v.edit()
		if d.set(m); rand.IntN(4) == 0 {
			d.remove(m.ID.Addr())
		}
		v = d.done()
		var want []Endpoint
		for m := range v.all() {
			for s := range m.Services() {
				if s.Name == "web" && m.Usable(s) {
					want = append(want, Endpoint{Addr: s.Addr, member: &m})
				}
			}
		}
		slices.SortStableFunc(want, func(a, b Endpoint) int { return a.Addr.Compare(b.Addr) })
		clear(usableOffers(cache.of(v), "web")) // the slice is the caller's
		got := usableOffers(cache.of(v), "web")
		if !slices.EqualFunc(got, want, func(a, b Endpoint) bool { return a.Addr == b.Addr && a.Member() == b.Member() }) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}

func TestOwnersFromReusedPagesAreThoseOfAFullScan(t *testing.T) {
	rnd, v := rand.New(rand.NewPCG(1, 0)), viewOfPods()
	var cache serviceCache
	for step := range 600 {
		name := []string{"", fmt.Sprint("shared-", rnd.IntN(10)), fmt.Sprint("pod-", step)}[min(rnd.IntN(15), 2)]
		m := pod(t, name, rnd.IntN(150), 1+rnd.Uint64N(3), [][]string{
			nil, {"zone", "a"}, {"weight", "2"}, {"weight", "0"}, {"selkie.drained", ""}, {"selkie.service.web", "malformed"},
		}[rnd.IntN(6)]...)
		m.State = []State{Alive, Alive, Suspect, Down}[rnd.IntN(4)]
		d := v.edit()
		if d.set(m); rnd.IntN(8) == 0 {
			d.remove(m.ID.Addr())
		}
		v = d.done()
		var want Ownership
		if o := new(serviceCache).of(v).offersOf("web"); o != nil {
			want.index = scanByName(v, o.members())
		}
		if got := (Ownership{index: cache.of(v).ownerIndex("web")}); !got.equal(want) || !slices.Equal(got.Owners("key", 5), want.Owners("key", 5)) {
			t.Fatalf("step %d: the owners are %v, want %v", step, got.Owners("key", 150), want.Owners("key", 150))
		}
	}
}

// scanByName defines the owners of a service: it is what the members of every release compute.
func scanByName(v *view, members []*Member) *ownerIndex {
	youngest := make(map[string]uint64) // the highest generation that is alive
	for _, m := range members {
		if m.State == Alive {
			youngest[m.Name()] = max(youngest[m.Name()], m.ID.Generation())
		}
	}
	included, namesakes := make(map[*Member]bool), make(map[string]int)
	for _, m := range members {
		if isReplaced := m.Name() != "" && m.State == Suspect && m.ID.Generation() < youngest[m.Name()]; !isReplaced {
			included[m] = true
			namesakes[m.Name()]++
		}
	}
	numberOf := func(m *Member) uint64 {
		if name := m.Name(); name != "" && namesakes[name] == 1 {
			return rendezvous.HashKey(name)
		}
		return addressNumber(m)
	}
	pages := make([]rendezvous.Page, len(v.pages))
	for i, page := range v.pages {
		pages[i] = indexPage(page, func(m *Member) bool { return included[m] }, numberOf)
	}
	return newOwnerIndex(v, pages)
}

// BenchmarkEndpoints measures a service that all of 1,000 members offer.
func BenchmarkEndpoints(b *testing.B) {
	var pods []Member
	for i := range 1000 {
		pods = append(pods, pod(b, fmt.Sprint("pod-", i), i, 1, "zone", "a"))
	}
	v := viewOfPods(pods...)
	b.Run("steady", func(b *testing.B) {
		var cache serviceCache
		for b.Loop() {
			cache.of(v).usable("web")
		}
	})
	b.Run("after a change", func(b *testing.B) {
		var cache serviceCache
		d := v.edit()
		d.set(pod(b, "pod-500", 500, 1, "zone", "b"))
		views := []*view{v, d.done()}
		for i := 0; b.Loop(); i++ {
			cache.of(views[i%2]).usable("web")
		}
	})
	b.Run("first", func(b *testing.B) {
		for b.Loop() {
			new(serviceCache).of(v).usable("web")
		}
	})
}

// BenchmarkForKey measures the choice among the instances of one member.
func BenchmarkForKey(b *testing.B) {
	for _, size := range []int{25, 250} {
		member := pod(b, "host", 1, 1)
		var endpoints []Endpoint
		for i := range size {
			ip := netip.AddrFrom4([4]byte{10, 2, 0, byte(i)})
			endpoints = append(endpoints, Endpoint{Addr: netip.AddrPortFrom(ip, 8080), member: &member})
		}
		set := newEndpointSet(endpoints, nil, func() []*Member { return []*Member{&member} })
		for _, count := range []int{3, size} {
			b.Run(fmt.Sprint(count, " of ", size), func(b *testing.B) {
				for b.Loop() {
					set.ForKey("key", count)
				}
			})
		}
	}
}

// BenchmarkResolve measures what a caller does for a request, and what the first one does after a
// change. One of the members is down, as is usual in a large cluster.
func BenchmarkResolve(b *testing.B) {
	var pods []Member
	for i := range 1000 {
		pods = append(pods, pod(b, fmt.Sprint("pod-", i), i, 1, "zone", "a"))
	}
	pods[7].State, pods[7].Cause = Down, &Cause{State: Down}
	index := new(serviceCache).of(viewOfPods(pods...))
	steady := renewListing(nil, index, catalog.NoEvidence, time.Now())
	for name, call := range map[string]func(){
		"at random":      func() { steady.endpointsOf("web").Pick(3) },
		"by key":         func() { steady.endpointsOf("web").ForKey("key", 3) },
		"after a change": func() { renewListing(nil, index, catalog.NoEvidence, time.Now()).endpointsOf("web").ForKey("key", 3) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				call()
			}
		})
	}
}

func TestAChangeDecodesOnlyTheChangedMember(t *testing.T) {
	offering := func(at, port int) Member {
		var tags []string
		for i := range 10 {
			tags = append(tags, fmt.Sprint("selkie.service.s", (at*10+i)%50), fmt.Sprint("0.0.0.0:", port))
		}
		return pod(t, fmt.Sprint("pod-", at), at, 1, append(tags, "zone", "a")...)
	}
	d := viewOfPods().edit()
	for at := range pageSize {
		d.set(offering(at, 80))
	}
	before := d.done()
	d = before.edit()
	d.set(offering(5, 81))
	views := []*view{before, d.done()}
	var cache serviceCache
	turn := 0
	allocations := testing.AllocsPerRun(10, func() {
		turn++
		renewListing(nil, cache.of(views[turn%2]), catalog.NoEvidence, time.Now()).endpointsOf("s1")
	})
	assert.AtMost(t, "the allocations after a change", int(allocations), 200)

	steady := renewListing(nil, cache.of(before), catalog.NoEvidence, time.Now())
	for _, name := range []string{"s1", "a.s1", "b.s1", "unknown"} {
		assert.Equal(t, "the allocations for "+name, testing.AllocsPerRun(10, func() { steady.endpointsOf(name) }), 0)
	}
}

func TestPingerBuildsNoIndexWithoutServices(t *testing.T) {
	m := pod(t, "voter", 1, 1)
	m.metadata = metadata.Encode("voter", nil, map[string]string{"selkie.leader": "{}"})
	members := newMembers(1, viewOfPods(m))
	assert.Equal(t, "the cluster has services", pingDirectory{members: members}.hasServices(), false)
	assert.Equal(t, "there is an index", members.services.latest.Load() != nil, false)
}

func usableOffers(x *serviceIndex, name string) []Endpoint { return slices.Clone(x.usable(name)) }
