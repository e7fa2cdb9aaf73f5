package leader

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/leader/internal/wire"
)

func TestAMalformedNoticeIsCountedAndWakesNobody(t *testing.T) {
	t.Parallel()
	inWorld(t, 2, []string{"a"}, func(t *testing.T, w *world) {
		w.startAll()
		time.Sleep(2 * time.Second)
		from, to := w.named("a"), w.named("b")
		free, stop := to.group.client.notices.listen("job")
		defer stop()
		for woken, notice := range []string{`["job",1]`, `["job"]`} {
			assert.Must(t, from.node.Topic(wire.NoticeTopic).Send(t.Context(), to.node.Self().ID, []byte(notice)))
			time.Sleep(time.Second)
			assert.Equal(t, "the contenders that "+notice+" woke", len(free), woken)
			assert.Equal(t, "the dropped messages", to.group.Stats().Dropped, 1)
		}
	})
}
