package faults

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/selkie-go/selkie"
)

// shards are the keys whose owners are checked.
var shards = []string{"s0", "s1", "s2", "s3", "s4", "s5", "s6", "s7"}

// ownerGroups are the services whose owners are checked. The empty name stands for all members.
var ownerGroups = append([]string{""}, serviceNames...)

// everyOwner is a count of owners that no cluster reaches.
const everyOwner = 2 * largeSize

// A shardKeeper follows the owners as a cache does: it loads and unloads shards as they move.
type shardKeeper struct {
	started selkie.ID // the first identity of its process
	// isByName says that it follows a service, whose keys are hashed with the names of members.
	isByName bool

	mu     sync.Mutex
	latest selkie.Ownership
	loaded map[string]bool
}

// followOwners starts the keepers of a process: one for all members, under the empty name, and one
// for each service.
func (c *cluster) followOwners(ctx context.Context, p *process) {
	p.keepers = map[string]*shardKeeper{}
	for _, service := range ownerGroups {
		keeper := &shardKeeper{started: p.Self().ID, isByName: service != "", loaded: map[string]bool{}}
		p.keepers[service] = keeper
		snapshots := p.WatchOwners(ctx)
		if service != "" {
			snapshots = p.WatchOwnersOf(ctx, service)
		}
		go func() {
			for snapshot := range snapshots {
				c.require(keeper.apply(p, snapshot))
			}
		}()
	}
}

// apply moves the shards. It checks that a shard moves only if its old or its new owner has
// changed, or if it comes back to a process that was accused.
func (k *shardKeeper) apply(p *process, now selkie.Ownership) *violation {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.latest
	k.latest = now
	for _, shard := range shards {
		from, to := now.Moved(before, shard, 1)
		if len(to) > 0 && to[0].Self {
			k.loaded[shard] = true
		} else if len(from) > 0 && from[0].Self {
			k.loaded[shard] = false
		}
		if k.loaded[shard] != now.Owns(shard, 1) {
			return violated("owners", "%v has loaded %s: %v, but its owner is %v", p, shard, k.loaded[shard], now.Owners(shard, 1))
		}
		self := p.Self()
		if len(to) > 0 && to[0].Self && before.Owns(shard, 1) && (self.Incarnation > 0 || self.ID != k.started) {
			continue
		}
		if len(from) == 0 || len(to) == 0 {
			continue
		}
		if k.isByName && (changesNamesake(before, now, from[0]) || changesNamesake(before, now, to[0])) {
			continue
		}
		if hasOwner(now, from[0]) && hasOwner(before, to[0]) {
			return violated("owners", "%v sees %s move from %v to %v, neither of which has changed", p, shard, from[0], to[0])
		}
	}
	return nil
}

// hasOwner reports whether a member may own keys in a snapshot, with the name and the weight that
// it has in m.
func hasOwner(o selkie.Ownership, m selkie.Member) bool {
	return slices.ContainsFunc(o.Owners("", everyOwner), func(other selkie.Member) bool {
		return other.ID == m.ID && other.Name() == m.Name() && weightOf(other) == weightOf(m)
	})
}

// changesNamesake reports whether a member shares its name in only one of two snapshots. While it
// does, its keys follow its address.
func changesNamesake(before, now selkie.Ownership, m selkie.Member) bool {
	isNamesake := func(other selkie.Member) bool { return other.ID != m.ID && other.Name() == m.Name() }
	hadOne := slices.ContainsFunc(before.Owners("", everyOwner), isNamesake)
	hasOne := slices.ContainsFunc(now.Owners("", everyOwner), isNamesake)
	return m.Name() != "" && hadOne != hasOne
}

func weightOf(m selkie.Member) string {
	weight, _ := m.Tag("weight")
	return weight
}

func (k *shardKeeper) snapshot() selkie.Ownership {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.latest
}

func (c *cluster) changeWeights() {
	for range pick(c.rand, 1, 3, 10) {
		p, weight := c.anyProcess(), pick(c.rand, "0", "1", "2", "5")
		err := p.SetTag("weight", weight)
		c.note("owners", "%v takes the weight %s: %v", p, weight, err)
		if err == nil {
			p.isWeightless = weight == "0"
		} else if !errors.Is(err, selkie.ErrTooBig) || len(p.tag) < 1000 {
			c.fail("owners", "%v cannot change its weight: %v", p, err)
		}
		c.wait(pick(c.rand, 0, c.period/10))
	}
}

// mayOwn reports whether a process has announced that it takes keys of a service, or of the cluster
// for the empty name.
func (p *process) mayOwn(service string) bool {
	return !p.isWeightless && !p.offering.isDrained && (service == "" || len(p.offering.services[service]) > 0)
}

func (p *process) ownersOf(service, shard string, count int) []selkie.Member {
	if service == "" {
		return p.Owners(shard, count)
	}
	return p.OwnersOf(service, shard, count)
}

// checkOwners checks that all processes and their keepers have the same owners, which follow from
// the announcements.
func (c *cluster) checkOwners() *violation {
	running := c.running()
	for _, service := range ownerGroups {
		v := checkCandidates(running, service)
		if v != nil {
			return v
		}
		for _, shard := range shards {
			const copies = 3
			want := idsOf(running[0].ownersOf(service, shard, copies))
			for _, p := range running {
				asked, watched := idsOf(p.ownersOf(service, shard, copies)), idsOf(p.keepers[service].snapshot().Owners(shard, copies))
				if !slices.Equal(asked, want) || !slices.Equal(watched, want) {
					return violated("owners", "%v has the owners %v of %s in %q, its watcher %v, and %v has %v", p, asked, shard, service, watched, running[0], want)
				}
			}
		}
	}
	return nil
}

// checkCandidates checks who owns keys at all, that all processes have them in one order, and that
// no zone has two owners of a key before each has one.
func checkCandidates(running []*process, service string) *violation {
	var want []selkie.ID
	zones := map[string]bool{}
	for _, p := range running {
		if p.mayOwn(service) {
			want, zones[zoneOfOwner(p.Self())] = append(want, p.Self().ID), true
		}
	}
	slices.SortFunc(want, func(a, b selkie.ID) int { return a.Addr().Compare(b.Addr()) })
	order := idsOf(running[0].ownersOf(service, shards[0], everyOwner))
	for _, p := range running {
		got := idsOf(p.ownersOf(service, shards[0], everyOwner))
		if !slices.Equal(got, order) {
			return violated("owners", "%v has the owners %v in %q, and %v has %v", p, got, service, running[0], order)
		}
		slices.SortFunc(got, func(a, b selkie.ID) int { return a.Addr().Compare(b.Addr()) })
		if !slices.Equal(got, want) {
			return violated("owners", "%v has the owners %v in %q, want %v", p, got, service, want)
		}
	}
	first := running[0].ownersOf(service, shards[0], len(zones))
	for _, m := range first {
		delete(zones, zoneOfOwner(m))
	}
	if len(zones) > 0 {
		return violated("owners", "the owners %v in %q leave out the zones %v", first, service, zones)
	}
	return nil
}

// zoneOfOwner gives a member without a zone one of its own.
func zoneOfOwner(m selkie.Member) string {
	zone, _ := m.Tag("zone")
	return cmp.Or(zone, m.Addr().String())
}

func idsOf(members []selkie.Member) (ids []selkie.ID) {
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return ids
}
