package presence

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// exceptTheBridge cuts all paths but those of the first member.
func exceptTheBridge(from, to netip.AddrPort) bool { return from != addrOf(0) && to != addrOf(0) }

func TestTheFirstCopyCrossesACut(t *testing.T) {
	t.Parallel()
	inWorld(t, 2, func(t *testing.T, w *world) {
		w.members[1].logIn(t, 0, 5000) // These entries fill several pages.
		node, socket := w.startNode(2)
		time.Sleep(20 * time.Second) // All members probe each other meanwhile.
		w.cut(exceptTheBridge)
		w.members = append(w.members, w.open(node, socket))
		w.within(5*time.Second, w.checkTables)
	})
}

func TestAMissedChangeCrossesACut(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(t *testing.T, w *world) {
		writer, reader := w.members[1], w.members[2]
		time.Sleep(20 * time.Second)
		w.cut(exceptTheBridge)
		stop := reader.loseBroadcasts()
		for number := range 20 {
			writer.set(t, user(number), device)
			time.Sleep(time.Second)
		}
		assert.Equal(t, "broadcasts were lost", stop() > 0, true)
		writer.set(t, "last", device)
		w.within(5*time.Second, w.checkTables)
	})
}

func TestALargeEntryCrossesACut(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(t *testing.T, w *world) {
		writer := w.members[1]
		time.Sleep(20 * time.Second)
		w.cut(exceptTheBridge)
		writer.set(t, "large", strings.Repeat("v", 3000))
		w.within(5*time.Second, w.checkTables)
		writer.set(t, "later", device)
		w.within(5*time.Second, w.checkTables)
	})
}
