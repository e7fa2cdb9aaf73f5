package keeping

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/selkietest"
)

// The first write notes the active members (rule K1), and holds the store meanwhile.
func TestFirstWriteDoesNotWaitForTheLoop(t *testing.T) {
	selkietest.Run(t, 3, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		frozen := c.Members()[1]
		m := frozen.Node().Map("m")
		c.Members()[2].Stop() // The node's list of members is outdated now.
		frozen.Freeze(time.Minute)
		began := time.Now()
		assert.Must(t, m.Set("k", []byte("v")))
		assert.Equal(t, "the time of the write", time.Since(began), 0)
	})
}
