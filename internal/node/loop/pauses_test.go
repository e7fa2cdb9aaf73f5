package loop

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestPauseIsKnownBeforeAndAfterTheNextTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(Config{})
		turn := func() Pause { return l.EndTurn(l.Clock(), l.Clock().Add(time.Second)) }
		time.Sleep(time.Minute)
		assert.Equal(t, "a slow start", turn(), Pause{})
		time.Sleep(time.Second + usualLateness)
		assert.Equal(t, "a turn that is a little late", turn(), Pause{})

		began, ran := time.Now(), l.Running()
		time.Sleep(9 * time.Second)
		for _, want := range []Pause{{8 * time.Second, 9 * time.Second}, {}} {
			assert.Equal(t, "it was paused", l.WasPausedSince(began), true)
			assert.Equal(t, "the running time", l.Running()-ran, time.Second)
			assert.Equal(t, "the pause", turn(), want)
		}
		assert.Equal(t, "it was paused again", l.WasPausedSince(time.Now()), false)
	})
}
