package readiness

import (
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/swim"
)

func TestSilentSourceIsAskedEverMoreRarelyAndThenGivenUp(t *testing.T) {
	l, now := parttest.IdleLoop(t, parttest.Alive(parttest.Ann)), swim.Instant(time.Second)
	var questions []string
	s := newMemberSync(l.Core(), metadata.NewStore(metadata.Config{Loop: l}), func(_ swim.ID, byStream bool) {
		questions = append(questions, fmt.Sprint(now.Sub(swim.Instant(time.Second)), " ", byStream))
	})
	s.noteCopy(parttest.Ann, true, now)
	for s.run(now); s.obstacle() != nil; s.run(now) {
		now = s.due()
	}
	assert.Equal(t, "times of the questions, and whether by stream", questions, []string{"500ms false", "1.5s true", "3.5s false", "7.5s true"})
	assert.Equal(t, "the end", now, swim.Instant(time.Second).Add(syncPatience))
}
