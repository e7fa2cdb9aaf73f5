package selkie

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/seedset"
	"github.com/selkie-go/selkie/swim"
)

func TestStatusIsOpenUntilSeedsHadTheirTime(t *testing.T) {
	now := swim.Instant(time.Second)
	d := &discovery{}
	s := newSource(SeedSource{Name: "list"})
	d.sources = []*source{s}
	s.Since = now
	if d.settle(now); d.ready {
		t.Error("ready before the source has answered")
	}
	hosts := s.TakeNames([]string{"a:1"}, nil, now)
	setOf(d.sources).TakeAddresses(hosts[0], []ID{memberAt(1).ID}, nil, now)
	if d.settle(now.Add(seedset.Timeout - 1)); d.ready {
		t.Error("ready before the address had time to answer")
	}
	hosts[0].Contacts[0].Answer(nil) // it accepts streams, and does not let us in
	if status := d.settle(now.Add(time.Hour)); d.ready || !strings.Contains(status.String(), "another key") {
		t.Errorf("a node runs there, and we are ready: %v, %v", d.ready, status)
	}
	hosts[0].Contacts[0].Answer(errors.New("no route"))
	if d.settle(now.Add(seedset.Timeout)); !d.ready {
		t.Error("not ready after the time has passed")
	}
}
