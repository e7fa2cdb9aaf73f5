package seedset

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/swim"
)

func idAt(i int) swim.ID {
	id, _ := swim.NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, 0, byte(i)}), 1), 1)
	return id
}

func none[T any](T) bool { return false }

func wantSample(t *testing.T, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("sample %v, want %v", got, want)
	}
}

func TestSampleDoesNotDependOnTheOrder(t *testing.T) {
	all := strings.Split("abcdefghijklmnop", "")
	wantSample(t, Sample(all, len(all)), all)
	first := Sample(all, 3)
	all = slices.Clone(all)
	slices.Reverse(all)
	wantSample(t, Sample(all, 3), first)
}

func TestSetKeepsWhatStays(t *testing.T) {
	now := swim.Instant(time.Second)
	s := &Source{Name: "list"}
	all := Set{s}
	hosts := s.TakeNames([]string{"a:1", "b:1", "a:1"}, nil, now, none)
	if len(hosts) != 2 {
		t.Fatalf("%d hosts are looked up, want 2", len(hosts))
	}
	if again := s.TakeNames([]string{"a:1", "b:1"}, nil, now, none); len(again) != 0 {
		t.Errorf("%d hosts are looked up twice at once", len(again))
	}
	one, two, three := idAt(1), idAt(2), idAt(3)
	all.TakeAddresses(hosts[0], []swim.ID{one, two}, nil, now, none)
	all.TakeAddresses(hosts[1], []swim.ID{three}, nil, now, none)
	if seeds := all.AppendSeeds(nil); len(seeds) != 3 {
		t.Errorf("the seeds are %v", seeds)
	}
	first, gone := hosts[0].Contacts[0], hosts[1].Contacts[0]
	s.TakeNames([]string{"a:1"}, nil, now, none)
	all.TakeAddresses(hosts[0], []swim.ID{one}, nil, now, none)
	s.TakeNames(nil, errors.New("not now"), now, none)
	if seeds := all.AppendSeeds(nil); len(seeds) != 1 || hosts[0].Contacts[0] != first || !gone.IsGone {
		t.Errorf("of one host with one address the seeds are %v, and the other one is gone: %v", seeds, gone.IsGone)
	}
}

func TestStatusExplainsEachKindOfFailure(t *testing.T) {
	failed := func(err error) Attempt { return Attempt{Answered: true, Err: err} }
	found := func(contacts ...*Contact) Host { return Host{Attempt: failed(nil), Contacts: contacts} }
	refused := func(count int) (all []*Contact) {
		for i := range count {
			all = append(all, &Contact{ID: idAt(i), Attempt: failed(syscall.ECONNREFUSED)})
		}
		return all
	}
	for _, c := range []struct {
		host             Host
		text             string
		waiting, running bool
	}{
		{Host{}, "the lookup is not answered", true, false},
		{Host{Attempt: failed(&net.DNSError{IsTimeout: true})}, "the lookup is not answered", true, false},
		{Host{Attempt: failed(&net.DNSError{IsNotFound: true})}, "no such host", false, false},
		{Host{Attempt: failed(&net.DNSError{Err: "port 1: broken"})}, "the lookup failed: broken", true, false},
		{found(&Contact{Attempt: failed(swim.ErrEncode)}), swim.ErrEncode.Error(), false, false},
		{found(&Contact{Member: idAt(9)}, refused(1)[0]), "has not let us in", true, true},
		{found(refused(5)...), "10.1.0.4:1: not running", false, false},
		{found(refused(6)...), "10.1.0.4:1 and 1 more", false, false},
	} {
		set := Set{{Attempt: failed(nil), Hosts: []*Host{&c.host}}}
		got := set.Status()
		until, _ := set.Wait(0)
		if !strings.Contains(got.String(), c.text) || (until != 0) != c.waiting || got.IsRunning != c.running {
			t.Errorf("%+v, want %+v", *got, c)
		}
	}
}

func TestStatusWaitsForEverySource(t *testing.T) {
	if until, _ := (Set{{}, {Attempt: Attempt{Answered: true}}}).Wait(0); until == 0 {
		t.Error("it does not wait for the first source")
	}
}
