package rendezvous

import (
	"strconv"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// tableOf returns a table of members with the numbers and positions 0 to size-1.
func tableOf(size, pageSize int, describe func(member int) (zone string, weight int)) Table {
	pages := make([]Page, (size+pageSize-1)/pageSize)
	for member := range size {
		zone, weight := describe(member)
		pages[member/pageSize].Add(member%pageSize, uint64(member), zone, weight)
	}
	return NewTable(pages, pageSize)
}

func positions(table Table, key string, count int) (all []int) {
	for _, c := range table.Search(nil, key, count) {
		all = append(all, c.Position())
	}
	return all
}

func inThreeZones(member int) (zone string, weight int) {
	return strconv.Itoa(member % 3), 1 + member%2
}

func TestOwnersDoNotDependOnThePageSize(t *testing.T) {
	small, large := tableOf(300, 7, inThreeZones), tableOf(300, 512, inThreeZones)
	for key := range 200 {
		for _, count := range []int{1, 3, 20} {
			assert.Equal(t, "owners", positions(small, strconv.Itoa(key), count), positions(large, strconv.Itoa(key), count))
		}
	}
}

func TestFirstOwnersAreInDifferentZones(t *testing.T) {
	table := tableOf(30, 8, inThreeZones)
	for key := range 200 {
		zones := make(map[int]bool)
		for _, member := range positions(table, strconv.Itoa(key), 3) {
			zones[member%3] = true
		}
		assert.Equal(t, "zones", len(zones), 3)
	}
}

func TestSearchForFewOwnersAllocatesNothing(t *testing.T) {
	table := tableOf(300, 32, inThreeZones)
	allocations := testing.AllocsPerRun(100, func() {
		if len(table.Search(make([]Candidate, 0, FewOwners), "key", 3)) != 3 {
			t.Error("an owner is missing")
		}
	})
	assert.Equal(t, "allocations", allocations, 0)
}
