package replica

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestMetadataTableHoldsWhatAMapHolds(t *testing.T) {
	var table metadataTable
	model, random := make(map[string]uint64), rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		owner, version := strings.Repeat("o", random.IntN(256)), random.Uint64()>>random.IntN(64)|1
		if random.IntN(3) == 0 {
			assert.Equal(t, "removed version", table.remove(owner).version(), model[owner])
			delete(model, owner)
			continue
		}
		old := table.set(versioned{item: metadataItem(owner, version, owner)}, random.IntN(9))
		assert.Equal(t, "replaced version", old.version(), model[owner])
		assert.Equal(t, "value", table.get(owner).value(), owner)
		model[owner] = version
	}
	for owner := range table.owners {
		assert.Equal(t, "last version", table.remove(owner).version(), model[owner])
		delete(model, owner)
	}
	assert.Equal(t, "entries left", len(model)+len(table.all), 0)
}
