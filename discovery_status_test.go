package selkie

import (
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/swim"
)

func TestDiscoveryKeepsWhatStays(t *testing.T) {
	now := swim.Instant(time.Second)
	d := &discovery{}
	s := &source{SeedSource: SeedSource{Name: "list"}}
	d.sources = []*source{s}
	hosts := d.handleNames(s, []string{"a:1", "b:1", "a:1"}, nil, now)
	if len(hosts) != 2 {
		t.Fatalf("%d hosts are looked up, want 2", len(hosts))
	}
	if again := d.handleNames(s, []string{"a:1", "b:1"}, nil, now); len(again) != 0 {
		t.Errorf("%d hosts are looked up twice at once", len(again))
	}
	one, two, three := memberAt(1).ID, memberAt(2).ID, memberAt(3).ID
	d.handleAddresses(hosts[0], []ID{one, two}, nil, now)
	d.handleAddresses(hosts[1], []ID{three}, nil, now)
	if seeds := d.seeds(); len(seeds) != 3 {
		t.Errorf("the seeds are %v", seeds)
	}
	first, gone := hosts[0].contacts[0], hosts[1].contacts[0]
	d.handleNames(s, []string{"a:1"}, nil, now)
	d.handleAddresses(hosts[0], []ID{one}, nil, now)
	d.handleNames(s, nil, errors.New("not now"), now)
	if seeds := d.seeds(); len(seeds) != 1 || hosts[0].contacts[0] != first || !gone.gone {
		t.Errorf("of one host with one address the seeds are %v, and the other one is gone: %v", seeds, gone.gone)
	}
}

func TestStatusIsOpenUntilSeedsHadTheirTime(t *testing.T) {
	now := swim.Instant(time.Second)
	d := &discovery{}
	s := &source{SeedSource: SeedSource{Name: "list"}}
	d.sources = []*source{s}
	s.since = now
	if d.settle(now); d.ready {
		t.Error("ready before the source has answered")
	}
	hosts := d.handleNames(s, []string{"a:1"}, nil, now)
	d.handleAddresses(hosts[0], []ID{memberAt(1).ID}, nil, now)
	if d.settle(now.Add(seedTimeout - 1)); d.ready {
		t.Error("ready before the address had time to answer")
	}
	hosts[0].contacts[0].answer(nil) // it accepts streams, and does not let us in
	if status := d.settle(now.Add(time.Hour)); d.ready || !strings.Contains(status.String(), "another key") {
		t.Errorf("a node runs there, and we are ready: %v, %v", d.ready, status)
	}
	hosts[0].contacts[0].answer(errors.New("no route"))
	if d.settle(now.Add(seedTimeout)); !d.ready {
		t.Error("not ready after the time has passed")
	}
}

func TestStatusExplainsEachKindOfFailure(t *testing.T) {
	failed := func(err error) attempt { return attempt{answered: true, err: err} }
	found := func(contacts ...*contact) host { return host{attempt: failed(nil), contacts: contacts} }
	refused := func(count int) (all []*contact) {
		for i := range count {
			all = append(all, &contact{id: idAt(t, i), attempt: failed(syscall.ECONNREFUSED)})
		}
		return all
	}
	for _, c := range []struct {
		host             host
		text             string
		waiting, running bool
	}{
		{host{}, "the lookup is not answered", true, false},
		{host{attempt: failed(&net.DNSError{IsTimeout: true})}, "the lookup is not answered", true, false},
		{host{attempt: failed(&net.DNSError{IsNotFound: true})}, "no such host", false, false},
		{host{attempt: failed(&net.DNSError{Err: "port 1: broken"})}, "the lookup failed: broken", true, false},
		{found(&contact{attempt: failed(swim.ErrEncode)}), swim.ErrEncode.Error(), false, false},
		{found(&contact{member: ann}, refused(1)[0]), "has not let us in", true, true},
		{found(refused(5)...), "10.1.0.4:1: not running", false, false},
		{found(refused(6)...), "10.1.0.4:1 and 1 more", false, false},
	} {
		got := statusOf([]*source{{attempt: failed(nil), hosts: []*host{&c.host}}}, 0)
		if !strings.Contains(got.String(), c.text) || got.waiting != c.waiting || got.running != c.running {
			t.Errorf("%+v, want %+v", *got, c)
		}
	}
}

func TestStatusWaitsForEverySource(t *testing.T) {
	equal(t, "waiting", statusOf([]*source{{}, sourceOf()}, 0).waiting, true)
}
