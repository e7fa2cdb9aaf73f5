package delivery

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
)

// takeAll takes turns until one has to wait, and returns the others.
func takeAll(ts *turns, to swim.ID) (granted []*turn) {
	for {
		t := ts.take(to.Addr(), time.Time{})
		if t.granted != nil {
			ts.end(t, false)
			return granted
		}
		granted = append(granted, t)
	}
}

func TestSilentMemberLeavesTheOthersTheirShareOfStreams(t *testing.T) {
	var ts turns
	var all []*turn
	for i := range 20 {
		granted := takeAll(&ts, parttest.ScatteredID(i))
		assert.Equal(t, "streams", len(granted), max(maxRunning/(i+1), leastShare))
		all = append(all, granted...)
	}
	for _, granted := range all {
		ts.end(granted, false)
	}
	assert.Equal(t, "lines and streams at the end", []int{len(ts.lines), ts.running}, []int{0, 0})
}

func TestTurnsGoToThoseWithEnoughTimeLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ts turns
		running, waiting := takeAll(&ts, parttest.Ann), make(map[string]*turn)
		for _, name := range []string{"late", "oldest", "older", "newest"} {
			waiting[name] = ts.take(parttest.Ann.Addr(), time.Now().Add(7*time.Second))
			time.Sleep(time.Second)
		}
		for i, want := range []string{"oldest", "newest", "older", "late"} {
			ts.end(running[i], i == 1)
			for name, w := range waiting {
				assert.Equal(t, "whether "+name+" is granted", w.list == nil, name == want)
			}
			delete(waiting, want)
		}
	})
}
