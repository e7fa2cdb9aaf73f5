package presence

import (
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/selkietest"
)

// In these tests, only the first member reaches both others.

func TestTheFirstCopyCrossesACut(t *testing.T) {
	t.Parallel()
	selkietest.Run(t, 3, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		openAt := func(i int) *member {
			m, err := openMember(c.Members()[i].Node())
			assert.Must(t, err)
			return m
		}
		bridge, writer := openAt(0), openAt(1)
		writer.logIn(t, 0, 5000)     // These entries fill several pages.
		time.Sleep(20 * time.Second) // All members probe each other meanwhile.
		c.Cut(c.Members()[1], c.Members()[2])
		reader := openAt(2)
		within(t, 5*time.Second, func() error { return checkTables(bridge, writer, reader) })
	})
}

func TestAMissedChangeCrossesACut(t *testing.T) {
	t.Parallel()
	atSite(t, 3, func(t *testing.T, s site) {
		writer, reader := s.member(1), s.member(2)
		time.Sleep(20 * time.Second)
		s.Cut(s.Members()[1], s.Members()[2])
		stop := reader.loseBroadcasts()
		for number := range 20 {
			writer.set(t, user(number), device)
			time.Sleep(time.Second)
		}
		assert.Equal(t, "broadcasts were lost", stop() > 0, true)
		writer.set(t, "last", device)
		s.awaitTables(5 * time.Second)
	})
}

func TestALargeEntryCrossesACut(t *testing.T) {
	t.Parallel()
	atSite(t, 3, func(t *testing.T, s site) {
		writer := s.member(1)
		time.Sleep(20 * time.Second)
		s.Cut(s.Members()[1], s.Members()[2])
		writer.set(t, "large", strings.Repeat("v", 3000))
		s.awaitTables(5 * time.Second)
		writer.set(t, "later", device)
		s.awaitTables(5 * time.Second)
	})
}
