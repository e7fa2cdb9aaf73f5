package presence

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// A reader takes small pages while the writer goes on, and often falls behind the journal's oldest
// deletion.
func TestPagesLeadToTheWritersEntries(t *testing.T) {
	t.Parallel()
	long.Only(t)
	restarts := 0
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 1))
		writer := &Table{own: &share{}, journal: newJournal()}
		reader, copied := &Table{limits: defaultLimits}, &replica{}
		keys := pick(random, 10, 3000)
		for range 40 {
			for range pick(random, 0, 1, 20, 20, 4000) {
				next := &record{key: user(random.IntN(keys)), value: pick(random, nil, fmt.Append(nil, random.Int()))}
				if next.value != nil || writer.own.entries[next.key] != nil {
					writer.write(next)
				}
			}
			entries := len(writer.own.entries)
			if len(writer.journal.lines) > entries+2*deletionsToKeep(entries)+2 {
				t.Fatalf("seed %d: the journal has %d lines for %d entries", seed, len(writer.journal.lines), entries)
			}
			for range pick(random, 1, 3, 100) {
				page := writer.journal.page(copied.cursor, smallPage, writer.own)
				encoded := page.encode()
				if len(encoded) > smallPage {
					t.Fatalf("seed %d: a page has %d bytes", seed, len(encoded))
				}
				assert.Must(t, reader.takePage(copied, copied.cursor, encoded))
				if page.through == page.latest {
					assert.Equal(t, fmt.Sprint("the entries of seed ", seed), valuesOf(&copied.share), valuesOf(writer.own))
					assert.Equal(t, "the size", reader.view.size, writer.view.size)
					break
				}
			}
		}
		restarts += int(reader.counters.Copies) - 1
	}
	if restarts < 10 {
		t.Errorf("only %d copies began again", restarts)
	}
}

// A copy omits the deletions from before its start, so nothing would remove an entry that an
// earlier broadcast brings.
func TestALateBroadcastLeavesNoEntryInACopy(t *testing.T) {
	t.Parallel()
	writer := &Table{own: &share{}, journal: newJournal()}
	for _, key := range []string{"a", "b", "c"} {
		writer.write(&record{key: key, value: []byte(device)})
	}
	late := writer.changesAfter(0, smallPage)
	writer.write(&record{key: "c"})

	reader, copied := &Table{limits: defaultLimits}, &replica{stopFetch: func() {}}
	for _, limit := range []int{1, smallPage} {
		assert.Must(t, reader.takePage(copied, copied.cursor, writer.journal.page(copied.cursor, limit, writer.own).encode()))
		reader.takeBroadcast(copied, late)
	}
	assert.Equal(t, "the entries", valuesOf(&copied.share), valuesOf(writer.own))
}

func valuesOf(s *share) map[string]string {
	values := make(map[string]string)
	for key, r := range s.entries {
		values[key] = string(r.value)
	}
	return values
}
