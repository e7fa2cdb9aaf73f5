package discovery

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

func TestStatusIsOpenUntilSeedsHadTheirTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &Finder{loop: loop.New(loop.Config{})}
		hadTime := func() bool {
			had, _ := d.HaveSeedsHadTime()
			return had
		}
		s := newSource(Source{Name: "list"})
		d.setSources([]*source{s})
		now := d.loop.Clock()
		s.Since = now
		if hadTime() {
			t.Error("ready before the source has answered")
		}
		hosts := s.TakeNames([]string{"a:1"}, nil, now, d.isNameAccountedFor)
		setOf(d.sources).TakeAddresses(hosts[0], []swim.ID{parttest.ScatteredID(1)}, nil, now, d.isAccountedFor)
		time.Sleep(seedset.Timeout - 1)
		if hadTime() {
			t.Error("ready before the address had time to answer")
		}
		_, until := d.HaveSeedsHadTime()
		assert.Equal(t, "the end of the wait", until, now.Add(seedset.Timeout))
		hosts[0].Contacts[0].Answer(nil) // it accepts streams, and does not let us in
		time.Sleep(time.Hour)
		if hadTime() || !strings.Contains(d.status().String(), "another key") {
			t.Errorf("a node runs there, and we are ready: %v, %v", hadTime(), d.status())
		}
		hosts[0].Contacts[0].Answer(errors.New("no route"))
		if !hadTime() {
			t.Error("not ready after the time has passed")
		}
	})
}
