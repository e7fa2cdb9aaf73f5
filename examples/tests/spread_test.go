package tests

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/selkietest"
)

// spread gives each shard in turn to the first of its owners that has room.
func spread(view selkie.Ownership, shards []string) map[string]selkie.Member {
	members := len(view.Owners("", math.MaxInt))
	if members == 0 {
		return nil
	}
	share := len(shards) / members
	remainder := len(shards) % members
	counts := make(map[selkie.ID]int)
	assigned := make(map[string]selkie.Member)
	for _, shard := range shards {
		for _, owner := range view.Owners(shard, members) {
			if counts[owner.ID] == share && remainder > 0 {
				remainder--
			} else if counts[owner.ID] >= share {
				continue
			}
			counts[owner.ID]++
			assigned[shard] = owner
			break
		}
	}
	return assigned
}

// byOwners gives each shard to its first owner.
func byOwners(view selkie.Ownership, shards []string) map[string]selkie.Member {
	assigned := make(map[string]selkie.Member)
	for _, shard := range shards {
		assigned[shard] = view.Owners(shard, 1)[0]
	}
	return assigned
}

func currentView(t *testing.T, node *selkie.Node) selkie.Ownership {
	t.Helper()
	for view := range node.WatchOwners(t.Context()) {
		return view
	}
	t.Fatal("the node has no view")
	return selkie.Ownership{}
}

func noTags(*selkie.Config) {}

func zonesAndWeights(cfg *selkie.Config) {
	host := int(cfg.Transport.LocalAddr().Addr().As4()[3])
	cfg.Tags = map[string]string{"zone": fmt.Sprint(host % 3), "weight": fmt.Sprint(host)}
}

// viewsBySize lets ten members leave one by one, and returns the view of each number of members.
func viewsBySize(t *testing.T, tags func(*selkie.Config)) map[int]selkie.Ownership {
	t.Helper()
	views := make(map[int]selkie.Ownership)
	selkietest.Run(t, 10, startWith(tags), func(t *testing.T, c *cluster) {
		nodes := nodesOf(c)
		for size := len(nodes); size > 0; size-- {
			views[size] = currentView(t, nodes[0])
			if err := nodes[size-1].Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
	})
	return views
}

func randomShards(random *rand.Rand, count int) []string {
	shards := make([]string, count)
	for i := range shards {
		shards[i] = fmt.Sprint("shard-", random.Uint64())
	}
	return shards
}

// countsOf returns how many shards each of a number of members has, including those with none.
func countsOf(assigned map[string]selkie.Member, members int) []int {
	byMember := make(map[selkie.ID]int)
	for _, member := range assigned {
		byMember[member.ID]++
	}
	counts := slices.Collect(maps.Values(byMember))
	return append(counts, make([]int, members-len(counts))...)
}

func countMoves(before, after map[string]selkie.Member) (moves int) {
	for shard, member := range before {
		if after[shard].ID != member.ID {
			moves++
		}
	}
	return moves
}

func TestSpreadCountsDifferByAtMostOne(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, tags := range []func(*selkie.Config){noTags, zonesAndWeights} {
		views := viewsBySize(t, tags)
		for members := 1; members <= len(views); members++ {
			for count := range long.Pick(22, 130) {
				assigned := spread(views[members], randomShards(random, count))
				counts := countsOf(assigned, members)
				if len(assigned) != count || slices.Max(counts)-slices.Min(counts) > 1 {
					t.Errorf("%d members have %v of %d shards", members, counts, count)
				}
			}
		}
	}
}

func TestSpreadAssignsNothingWithoutOwners(t *testing.T) {
	if assigned := spread(selkie.Ownership{}, []string{"a"}); len(assigned) != 0 {
		t.Errorf("the shards went to %v", assigned)
	}
}

func TestSpreadAgreesOnAllMembersAndSkipsThoseThatOwnNothing(t *testing.T) {
	selkietest.Run(t, 5, selkie.Start, func(t *testing.T, c *cluster) {
		nodes := nodesOf(c)
		if err := nodes[3].Drain("maintenance"); err != nil {
			t.Fatal(err)
		}
		if err := nodes[4].SetTag("weight", "0"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		shards := randomShards(rand.New(rand.NewPCG(1, 2)), 9)
		first := spread(currentView(t, nodes[0]), shards)
		if counts := countsOf(first, 5); !slices.Equal(counts, []int{3, 3, 3, 0, 0}) {
			t.Errorf("the members have %v shards", counts)
		}
		for _, node := range nodes {
			if moves := countMoves(first, spread(currentView(t, node), shards)); moves != 0 {
				t.Errorf("%v disagrees about %d shards", node.Self(), moves)
			}
		}
	})
}

// With -v, this prints the figures of docs/library/sharding.md.
func TestFigureOfFewShards(t *testing.T) {
	long.Only(t)
	const trials = 10000
	const leaves = 2000
	random := rand.New(rand.NewPCG(1, 2))
	views := viewsBySize(t, noTags)
	var withIdleMember, plainMoves, evenMoves float64
	for range trials {
		if slices.Min(countsOf(byOwners(views[5], randomShards(random, 10)), 5)) == 0 {
			withIdleMember++
		}
	}
	for range leaves {
		shards := randomShards(random, 64)
		plainMoves += float64(countMoves(byOwners(views[10], shards), byOwners(views[9], shards)))
		evenMoves += float64(countMoves(spread(views[10], shards), spread(views[9], shards)))
	}
	check := func(figure string, got, least, most float64) {
		t.Logf("%s: %.1f", figure, got)
		if got < least || got > most {
			t.Errorf("%s: the guide implies %v to %v", figure, least, most)
		}
	}
	check("percent of trials with an idle member", 100*withIdleMember/trials, 47.5, 48.5)
	check("shards that a leave moves with Owners", plainMoves/leaves, 5.5, 6.5)
	check("shards that a leave moves with spread", evenMoves/leaves, 10, 11)
}
