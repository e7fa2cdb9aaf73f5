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

// Join restarts the wait when it sees the seed's answer. By then the list and the maps may have arrived already.
func TestRestartKeepsTheListsThatWereReadSinceTheSeedWasAsked(t *testing.T) {
	l, now := parttest.IdleLoop(t, parttest.Alive(parttest.Ann)), swim.Instant(time.Second)
	s := newMemberSync(l.Core(), metadata.NewStore(metadata.Config{Loop: l}), func(swim.ID, bool) {})
	copyMaps := func() {
		s.noteCopy(parttest.Ann, true, now)
		s.run(now)
	}
	s.notePage(listPage{from: parttest.Ann, isWhole: true})
	copyMaps()
	s.restart()
	copyMaps()
	assert.Equal(t, "has the list after a restart", s.hasList.Load(), true)

	s.restart()
	s.expectLists()
	copyMaps()
	assert.Equal(t, "has the list after the seed was asked again", s.hasList.Load(), false)
}
