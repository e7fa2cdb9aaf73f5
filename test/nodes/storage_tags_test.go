package nodes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestLargeTagsOfADeadMemberAreSavedFirstWithinABudget(t *testing.T) {
	long.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const observerAddr, deadAddr, budget = "10.0.0.1:1", "10.0.1.99:1", 1 << 20
		network := mem.NewNetwork()
		dir := t.TempDir()
		withDir := func(c *selkie.Config) { c.DataDir = dir }
		startLarge := func(at string, size int) *selkie.Node {
			return nodetest.Start(t, network, at, nodetest.Seeds(observerAddr), func(c *selkie.Config) {
				c.Name = "member at " + at
				c.Tags = map[string]string{"padding": strings.Repeat("x", size)}
			})
		}
		observer := nodetest.Start(t, network, observerAddr, withDir)
		for i := range 20 {
			startLarge(fmt.Sprintf("10.0.1.%d:1", i+1), 60_000)
		}
		dead := startLarge(deadAddr, 62_000) // The largest would otherwise be saved last.
		time.Sleep(5 * time.Second)
		assert.Must(t, dead.Close())
		time.Sleep(20 * time.Second)
		assert.Must(t, observer.Close())

		state, err := os.Stat(filepath.Join(dir, "state"))
		assert.Must(t, err)
		assert.AtMost(t, "the size of the state, which has the tags in base64", int(state.Size()), budget*4/3+10_000)

		observer = nodetest.Start(t, network, observerAddr, withDir)
		assert.Must(t, observer.WaitReady(t.Context()))
		listed := nodetest.WantState(t, observer, deadAddr, selkie.Down)
		padding, _ := listed.Tag("padding")
		assert.Equal(t, "the name", listed.Name(), "member at "+deadAddr)
		assert.Equal(t, "the size of the tag", len(padding), 62_000)
	})
}
