package selkie

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestIdleNodeKeepsNoRoster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := pair(t, mem.NewNetwork())
		for range 2 {
			time.Sleep(2 * rosterLife)
			assert.Equal(t, "the roster is dropped", a.carrier.roster.Load() == nil, true)
			assert.Equal(t, "the other member is in the next one", a.carrier.Members().IsActive(b.Self().ID), true)
		}
	})
}
