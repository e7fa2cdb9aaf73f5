package resolver

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/viewtest"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/ownership"
	"github.com/selkie-go/selkie/internal/node/rendezvous"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/swim"
)

// namesOfOwners returns the first two owners of many keys.
func namesOfOwners(members ...view.Member) (all []string) {
	x := new(serviceCache).of(viewtest.Of(members...))
	for key := range 2000 {
		for _, m := range x.ownerIndex("web").Owners(fmt.Sprint(key), 2, copyOf) {
			all = append(all, m.Name())
		}
	}
	return all
}

func TestKeysOfAServiceFollowTheNamesOfItsMembers(t *testing.T) {
	var pods []view.Member
	for i := range 40 {
		pods = append(pods, viewtest.Pod(t, fmt.Sprint("pod-", i), i, 1, "zone", fmt.Sprint(i%3), "weight", fmt.Sprint(1+i%2)))
	}
	want, others := namesOfOwners(pods...), slices.Clip(pods[1:])
	assert.Equal(t, "members with keys", len(slices.Compact(slices.Sorted(slices.Values(want)))), len(pods))
	moved, suspect, down, agent := viewtest.Pod(t, "pod-0", 99, 2, "zone", "0"), pods[0], pods[0], viewtest.Pod(t, "agent", 50, 1)
	suspect.State, down.State, agent.Metadata = swim.Suspect, swim.Down, metadata.Encode("agent", nil, nil)
	for what, more := range map[string][]view.Member{
		"it is a suspect":               {suspect},
		"it has moved":                  {moved},
		"its predecessor is a suspect":  {moved, suspect},
		"its predecessor is down":       {moved, down},
		"its predecessor is drained":    {moved, viewtest.Pod(t, "pod-0", 0, 1, "selkie.drained", "")},
		"it fails":                      {viewtest.Pod(t, "pod-0", 0, 1, "zone", "0", "selkie.service.web", "0.0.0.0:8080 refused")},
		"a member offers nothing":       {pods[0], agent},
		"a member has a weight of zero": {pods[0], viewtest.Pod(t, "spare", 50, 1, "weight", "0")},
	} {
		assert.Equal(t, "the owners are the same if "+what, slices.Equal(namesOfOwners(append(others, more...)...), want), true)
	}
}

func TestNamesakesAndNamelessMembersShareTheKeysOfAService(t *testing.T) {
	for _, name := range []string{"", "same"} {
		v := viewtest.Of(viewtest.Pod(t, name, 0, 1), viewtest.Pod(t, name, 1, 2), viewtest.Pod(t, name, 2, 3))
		x, byAddress := new(serviceCache).of(v), ownership.NewCache().Of(v)
		for key := range 100 {
			assert.Equal(t, "owners", x.ownerIndex("web").Owners(fmt.Sprint(key), 2, copyOf), byAddress.Owners(fmt.Sprint(key), 2, copyOf))
		}
	}
}

func TestEndpointsFromReusedPagesAreThoseOfTheView(t *testing.T) {
	var cache serviceCache
	v := viewtest.Of()
	for range 1000 {
		m := viewtest.Pod(t, "pod", rand.IntN(150), 1, [][]string{
			nil, {"selkie.drained", ""}, {"selkie.service.web", "0.0.0.0:1 fails"}, {"selkie.service.web", "10.0.0.9:1"}, {"selkie.service.db", "0.0.0.0:1"},
		}[rand.IntN(5)]...)
		m.State = []swim.State{swim.Alive, swim.Alive, swim.Suspect, swim.Down}[rand.IntN(4)]
		d := v.Edit()
		if d.Set(m); rand.IntN(4) == 0 {
			d.Remove(m.ID.Addr())
		}
		v = d.Done()
		var want []Endpoint
		for m := range v.All() {
			for s := range m.Services() {
				_, isDrained := m.Tag(servicetag.Drained)
				if s.Name == "web" && s.Failure == "" && m.State.Active() && !isDrained {
					want = append(want, Endpoint{Addr: s.Addr, Member: &m})
				}
			}
		}
		slices.SortStableFunc(want, func(a, b Endpoint) int { return a.Addr.Compare(b.Addr) })
		clear(usableOffers(cache.of(v), "web")) // the slice is the caller's
		got := usableOffers(cache.of(v), "web")
		if !slices.EqualFunc(got, want, func(a, b Endpoint) bool { return a.Addr == b.Addr && *a.Member == *b.Member }) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}

func TestOwnersFromReusedPagesAreThoseOfAFullScan(t *testing.T) {
	rnd, v := rand.New(rand.NewPCG(1, 0)), viewtest.Of()
	var cache serviceCache
	for step := range 600 {
		name := []string{"", fmt.Sprint("shared-", rnd.IntN(10)), fmt.Sprint("pod-", step)}[min(rnd.IntN(15), 2)]
		m := viewtest.Pod(t, name, rnd.IntN(150), 1+rnd.Uint64N(3), [][]string{
			nil, {"zone", "a"}, {"weight", "2"}, {"weight", "0"}, {"selkie.drained", ""}, {"selkie.service.web", "malformed"},
		}[rnd.IntN(6)]...)
		m.State = []swim.State{swim.Alive, swim.Alive, swim.Suspect, swim.Down}[rnd.IntN(4)]
		d := v.Edit()
		if d.Set(m); rnd.IntN(8) == 0 {
			d.Remove(m.ID.Addr())
		}
		v = d.Done()
		var want ownership.Snapshot
		if o := new(serviceCache).of(v).offersOf("web"); o != nil {
			want.Index = scanByName(v, o.members())
		}
		if got := (ownership.Snapshot{Index: cache.of(v).ownerIndex("web")}); !got.Equal(want) || !slices.Equal(got.Index.Owners("key", 5, copyOf), want.Index.Owners("key", 5, copyOf)) {
			t.Fatalf("step %d: the owners are %v, want %v", step, got.Index.Owners("key", 150, copyOf), want.Index.Owners("key", 150, copyOf))
		}
	}
}

// scanByName defines the owners of a service: it is what the members of every release compute.
func scanByName(v *view.View, members []*view.Member) *ownership.Index {
	youngest := make(map[string]uint64) // the highest generation that is alive
	for _, m := range members {
		if m.State == swim.Alive {
			youngest[m.Name()] = max(youngest[m.Name()], m.ID.Generation())
		}
	}
	included, namesakes := make(map[*view.Member]bool), make(map[string]int)
	for _, m := range members {
		if isReplaced := m.Name() != "" && m.State == swim.Suspect && m.ID.Generation() < youngest[m.Name()]; !isReplaced {
			included[m] = true
			namesakes[m.Name()]++
		}
	}
	numberOf := func(m *view.Member) uint64 {
		if name := m.Name(); name != "" && namesakes[name] == 1 {
			return rendezvous.HashKey(name)
		}
		return ownership.AddressNumber(m)
	}
	pages := make([]rendezvous.Page, len(v.Pages()))
	for i, page := range v.Pages() {
		pages[i] = ownership.IndexPage(page, func(m *view.Member) bool { return included[m] }, numberOf)
	}
	return ownership.NewIndex(v, pages)
}

// BenchmarkEndpoints measures a service that all of 1,000 members offer.
func BenchmarkEndpoints(b *testing.B) {
	var pods []view.Member
	for i := range 1000 {
		pods = append(pods, viewtest.Pod(b, fmt.Sprint("pod-", i), i, 1, "zone", "a"))
	}
	v := viewtest.Of(pods...)
	b.Run("steady", func(b *testing.B) {
		var cache serviceCache
		for b.Loop() {
			cache.of(v).usable("web")
		}
	})
	b.Run("after a change", func(b *testing.B) {
		var cache serviceCache
		d := v.Edit()
		d.Set(viewtest.Pod(b, "pod-500", 500, 1, "zone", "b"))
		views := []*view.View{v, d.Done()}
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
		member := viewtest.Pod(b, "host", 1, 1)
		var endpoints []Endpoint
		for i := range size {
			ip := netip.AddrFrom4([4]byte{10, 2, 0, byte(i)})
			endpoints = append(endpoints, Endpoint{Addr: netip.AddrPortFrom(ip, 8080), Member: &member})
		}
		set := newSet(endpoints, nil, func() []*view.Member { return []*view.Member{&member} })
		for _, count := range []int{3, size} {
			b.Run(fmt.Sprint(count, " of ", size), func(b *testing.B) {
				for b.Loop() {
					set.ForKey("key", count, copyEndpoint)
				}
			})
		}
	}
}

// BenchmarkResolve measures what a caller does for a request, and what the first one does after a
// change. One of the members is down, as is usual in a large cluster.
func BenchmarkResolve(b *testing.B) {
	var pods []view.Member
	for i := range 1000 {
		pods = append(pods, viewtest.Pod(b, fmt.Sprint("pod-", i), i, 1, "zone", "a"))
	}
	pods[7].State, pods[7].Cause = swim.Down, &view.Cause{State: swim.Down}
	index := new(serviceCache).of(viewtest.Of(pods...))
	steady := renewListing(nil, index, catalog.NoEvidence, time.Now())
	for name, call := range map[string]func(){
		"at random": func() { steady.endpointsOf("web").Pick(3, copyEndpoint) },
		"by key":    func() { steady.endpointsOf("web").ForKey("key", 3, copyEndpoint) },
		"after a change": func() {
			renewListing(nil, index, catalog.NoEvidence, time.Now()).endpointsOf("web").ForKey("key", 3, copyEndpoint)
		},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				call()
			}
		})
	}
}

func TestAChangeDecodesOnlyTheChangedMember(t *testing.T) {
	offering := func(at, port int) view.Member {
		var tags []string
		for i := range 10 {
			tags = append(tags, fmt.Sprint("selkie.service.s", (at*10+i)%50), fmt.Sprint("0.0.0.0:", port))
		}
		return viewtest.Pod(t, fmt.Sprint("pod-", at), at, 1, append(tags, "zone", "a")...)
	}
	d := viewtest.Of().Edit()
	for at := range view.PageSize {
		d.Set(offering(at, 80))
	}
	before := d.Done()
	d = before.Edit()
	d.Set(offering(5, 81))
	views := []*view.View{before, d.Done()}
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
	m := viewtest.Pod(t, "voter", 1, 1)
	m.Metadata = metadata.Encode("voter", nil, map[string]string{"selkie.leader": "{}"})
	d := Directory{members: view.NewFeed(1, viewtest.Of(m), func() {}), services: new(serviceCache)}
	assert.Equal(t, "the cluster has services", d.HasServices(), false)
	assert.Equal(t, "there is an index", d.services.latest.Load() != nil, false)
}

func usableOffers(x *serviceIndex, name string) []Endpoint { return slices.Clone(x.usable(name)) }

func copyEndpoint(e *Endpoint) Endpoint { return *e }
