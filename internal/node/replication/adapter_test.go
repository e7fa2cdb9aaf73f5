package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/peer"
)

func TestIdleNodeKeepsNoRoster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, p := parttest.IdleClient(t)
		c := NewAdapter(AdapterConfig{Loop: p.Loop, Client: client, Features: peer.NewFeatures(client)})
		defer c.End()
		for range 2 {
			time.Sleep(2 * rosterLife)
			assert.Equal(t, "the roster is dropped", c.roster.Load() == nil, true)
			go func() {
				assert.Equal(t, "the other member is in the next one", c.Members().IsActive(parttest.Ann), true)
			}()
			parttest.RunCalls(p.Loop, 0)
			assert.Equal(t, "the roster is kept meanwhile", c.roster.Load() != nil, true)
		}
	})
}
