package resolver

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/viewtest"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/ownership"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
)

// caches are the indexes of one node.
type caches struct {
	owners   *ownership.Cache
	services serviceCache
}

func newCaches() *caches { return &caches{owners: ownership.NewCache()} }

// ownershipsOf returns the snapshots of all members and of the service web.
func ownershipsOf(m *caches, v *view.View) (all, web ownership.Snapshot) {
	return ownership.Snapshot{Index: m.owners.Of(v)}, ownership.Snapshot{Index: m.services.of(v).ownerIndex("web")}
}

// movesAnyKey reports whether one of many keys has other owners, or has them in another order.
func movesAnyKey(before, after ownership.Snapshot) bool {
	for key := range 1000 {
		if !slices.EqualFunc(before.Index.Owners(fmt.Sprint(key), 3, copyOf), after.Index.Owners(fmt.Sprint(key), 3, copyOf), func(a, b view.Member) bool { return a.ID == b.ID }) {
			return true
		}
	}
	return false
}

func TestSnapshotsDifferOnlyIfKeysMove(t *testing.T) {
	var others []view.Member
	for i := range view.PageSize + 8 {
		others = append(others, viewtest.Pod(t, fmt.Sprint("pod-", i), 10+i, 1, "zone", fmt.Sprint(i%3)))
	}
	changed := func(m view.Member, change func(*view.Member)) view.Member { change(&m); return m }
	first := viewtest.Pod(t, "first", 5, 1)
	suspect, agent := changed(first, func(m *view.Member) { m.State = swim.Suspect }), viewtest.Pod(t, "", 1, 1)
	agent.Metadata = metadata.Encode("agent", nil, nil)
	for what, c := range map[string]struct {
		members            []view.Member
		movesAll, movesWeb bool
	}{
		"a suspicion":               {members: []view.Member{suspect}},
		"a refutation":              {members: []view.Member{changed(first, func(m *view.Member) { m.Incarnation++ })}},
		"another tag":               {members: []view.Member{viewtest.Pod(t, "first", 5, 1, "role", "cache")}},
		"the default weight":        {members: []view.Member{viewtest.Pod(t, "first", 5, 1, "weight", "1")}},
		"a failure":                 {members: []view.Member{viewtest.Pod(t, "first", 5, 1, "selkie.service.web", "0.0.0.0:8080 refused")}},
		"a member without a weight": {members: []view.Member{first, viewtest.Pod(t, "client", 1, 1, "weight", "0")}},
		"a member that was down":    {members: []view.Member{first, changed(agent, func(m *view.Member) { m.State = swim.Down })}},
		"a member without services": {[]view.Member{first, agent}, true, false},
		"another name":              {[]view.Member{viewtest.Pod(t, "renamed", 5, 1)}, false, true},
		"a withdrawal":              {[]view.Member{changed(first, func(m *view.Member) { m.Metadata = metadata.Encode("first", nil, nil) })}, false, true},
		"a restart":                 {[]view.Member{viewtest.Pod(t, "first", 5, 2)}, true, true},
		"another address":           {[]view.Member{suspect, viewtest.Pod(t, "first", 6, 2)}, true, true},
		"a weight":                  {[]view.Member{viewtest.Pod(t, "first", 5, 1, "weight", "2")}, true, true},
		"a zone":                    {[]view.Member{viewtest.Pod(t, "first", 5, 1, "zone", "0")}, true, true},
		"a drain":                   {[]view.Member{viewtest.Pod(t, "first", 5, 1, "selkie.drained", "", "weight", "0")}, true, true},
		"a leave":                   {[]view.Member{changed(first, func(m *view.Member) { m.State = swim.Left })}, true, true},
	} {
		m := newCaches()
		allBefore, webBefore := ownershipsOf(m, viewtest.Of(append(slices.Clone(others), first)...))
		all, web := ownershipsOf(m, viewtest.Of(slices.Concat(others, c.members)...))
		want := []bool{c.movesAll, c.movesWeb}
		assert.Equal(t, "the snapshots differ after "+what, []bool{!all.Equal(allBefore), !web.Equal(webBefore)}, want)
		assert.Equal(t, "keys move after "+what, []bool{movesAnyKey(allBefore, all), movesAnyKey(webBefore, web)}, want)
	}
}

func TestSuspicionOfAReplacedMemberMovesTheKeysOfItsService(t *testing.T) {
	m, old, successor := newCaches(), viewtest.Pod(t, "pod", 0, 1), viewtest.Pod(t, "pod", 1, 2)
	allBefore, webBefore := ownershipsOf(m, viewtest.Of(old, successor))
	old.State = swim.Suspect
	all, web := ownershipsOf(m, viewtest.Of(old, successor))
	assert.Equal(t, "the snapshots are equal", []bool{all.Equal(allBefore), web.Equal(webBefore)}, []bool{true, false})
}

func TestSnapshotsWithoutOwnersAreEqual(t *testing.T) {
	all, web := ownershipsOf(newCaches(), viewtest.Of(viewtest.Pod(t, "spare", 0, 1, "weight", "0")))
	full, _ := ownershipsOf(newCaches(), viewtest.Of(viewtest.Pod(t, "pod", 0, 1)))
	for _, o := range []ownership.Snapshot{{}, all, web} {
		assert.Equal(t, "equal to the zero value", o.Equal(ownership.Snapshot{}) && ownership.Snapshot{}.Equal(o), true)
		assert.Equal(t, "equal to one with an owner", o.Equal(full) || full.Equal(o), false)
		assert.Equal(t, "has an owner", len(o.Index.Owners("key", 1, copyOf)) > 0 || o.Owns("key", 1), false)
	}
}

// BenchmarkOwnership measures the work of a watcher among 1,000 members that offer a service.
func BenchmarkOwnership(b *testing.B) {
	var pods []view.Member
	for i := range 1000 {
		pods = append(pods, viewtest.Pod(b, fmt.Sprint("pod-", i), i, 1, "zone", fmt.Sprint(i%3)))
	}
	v := viewtest.Of(pods...)
	d := v.Edit()
	d.Set(view.Member{ID: pods[500].ID, State: swim.Suspect})
	joins := []*view.View{viewtest.Of()}
	for _, i := range rand.Perm(len(pods)) {
		d := joins[len(joins)-1].Edit()
		d.Set(pods[i])
		joins = append(joins, d.Done())
	}
	m := newCaches()
	for name, indexOf := range map[string]func(*view.View) *ownership.Index{
		"all": m.owners.Of, "service": func(v *view.View) *ownership.Index { return m.services.of(v).ownerIndex("web") },
	} {
		for what, views := range map[string][]*view.View{"suspicion": {v, d.Done()}, "join": joins} {
			b.Run(name+"/"+what, func(b *testing.B) {
				var last ownership.Snapshot
				for i := 0; b.Loop(); i++ {
					current := ownership.Snapshot{Index: indexOf(views[i%len(views)])}
					current.Equal(last)
					last = current
				}
			})
		}
	}
	before, _ := ownershipsOf(m, joins[999])
	current, _ := ownershipsOf(m, v)
	for name, f := range map[string]func(){
		"Owners": func() { current.Index.Owners("key", 3, copyOf) },
		"Moved":  func() { current.Moved(before, "key", 3) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				f()
			}
		})
	}
}

func copyOf(m *view.Member) view.Member { return *m }
