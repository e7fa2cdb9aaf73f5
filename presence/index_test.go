package presence

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestIndexAgreesWithASet(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var index keyIndex
	set := make(map[string]bool)
	for step := range 20_000 {
		key := fmt.Sprint(random.IntN(3000))
		isGrowing := step < 8000
		switch {
		case !set[key] && isGrowing:
			index.add(key)
			set[key] = true
		case set[key] && (!isGrowing || step%3 == 0):
			index.remove(key)
			delete(set, key)
		}
		if step%1000 == 0 {
			want := slices.DeleteFunc(slices.Sorted(maps.Keys(set)), func(other string) bool { return other < key })
			assert.Equal(t, "the keys from "+key, strings.Join(slices.Collect(index.from(key)), " "), strings.Join(want, " "))
		}
	}
}

func TestPrefixFollowsTheEntriesOfAllMembers(t *testing.T) {
	atSite(t, 3, func(t *testing.T, s site) {
		a, b, c := s.member(0), s.member(1), s.member(2)
		keys := func(prefix string) (all []string) {
			for e := range a.WithPrefix(prefix) {
				all = append(all, e.Key+"="+string(e.Value))
			}
			return all
		}
		b.set(t, "lobby/ben", "1")
		b.set(t, "lobby2/ben", "2")
		time.Sleep(time.Second)
		assert.Equal(t, "the entries from before the first call", keys("lobby/"), []string{"lobby/ben=1"})
		c.set(t, "lobby/ben", "3")
		a.set(t, "lobby/ada", "4")
		assert.Equal(t, "its own entry at once", keys("lobby/a"), []string{"lobby/ada=4"})
		b.set(t, "lobby/ben", "5")
		time.Sleep(time.Second)
		assert.Equal(t, "after changes", keys("lobby/"), []string{"lobby/ada=4", "lobby/ben=5", "lobby/ben=3"})
		b.delete("lobby/ben")
		s.Members()[2].Kill()
		time.Sleep(10 * time.Second)
		assert.Equal(t, "after a deletion and a crash", keys(""), []string{"lobby/ada=4", "lobby2/ben=2"})
		assert.Must(t, a.node.Close())
		assert.Equal(t, "Set right after Close", a.Set("late", nil), selkie.ErrClosed)
	})
}

// BenchmarkListing lists one room of 20 users among 100,000 entries, and all entries.
func BenchmarkListing(b *testing.B) {
	table := openInMemory(b, mem.NewNetwork(), 0)
	defer table.node.Close()
	for number := range 100_000 {
		assert.Must(b, table.Set(fmt.Sprintf("room-%d/%s", number/20, user(number)), []byte(device)))
	}
	assert.Equal(b, "the users of a room", len(slices.Collect(table.WithPrefix("room-77/"))), 20)
	for name, entries := range map[string]func(func(Entry) bool){"prefix": table.WithPrefix("room-77/"), "all": table.All()} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				entries(func(Entry) bool { return true })
			}
		})
	}
}
