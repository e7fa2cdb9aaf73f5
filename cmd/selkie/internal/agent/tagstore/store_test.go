package tagstore

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

func TestReloadLeavesTagsAloneThatWereChangedSince(t *testing.T) {
	var now map[string]string
	var broken error
	b := &Store{configured: map[string]string{"zone": "a", "role": "db"}, published: selkie.Member{}.Tag}
	b.set = func(tags map[string]string) error {
		if broken == nil {
			now = tags
		}
		return broken
	}
	step := func(what, want string) {
		t.Helper()
		if got := fmt.Sprint(b.tags()); got != want || fmt.Sprint(now) != want {
			t.Errorf("after %s: %s, and the node has %v; want %s", what, got, now, want)
		}
	}
	if _, err := b.Change(map[string]string{"more": "yes"}, []string{"role"}); err != nil {
		t.Fatal(err)
	}
	step("a change", "map[more:yes zone:a]")
	if changed, err := b.Configure(map[string]string{"zone": "b", "role": "web"}); !changed || err != nil {
		t.Error(changed, err)
	}
	step("a reload", "map[more:yes zone:b]")
	if changed, err := b.Configure(map[string]string{"zone": "b"}); changed || err != nil {
		t.Error(changed, err)
	}
	if _, err := b.Change(map[string]string{"role": "cache"}, []string{"more"}); err != nil {
		t.Fatal(err)
	}
	step("a change back", "map[role:cache zone:b]")
	broken = errors.New("too big")
	if _, err := b.Change(map[string]string{"zone": "c"}, nil); err == nil {
		t.Error("it did not fail")
	}
	if _, err := b.Configure(nil); err == nil {
		t.Error("it did not fail")
	}
	step("failures", "map[role:cache zone:b]")
}

func TestTagsByHandNeverUndoAnOfferOrTheEndOfADrain(t *testing.T) {
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1")
	const key, drained = "selkie.service.web", "selkie.drained"
	tags := New(nil, node)
	_, err := tags.Configure(map[string]string{key: "10.0.0.1:80", drained: "by hand"})
	clitest.WantError(t, "tags by hand", errors.Join(err, node.Drain("deploy"), node.Resume()), "")
	_, err = tags.Change(map[string]string{key: "10.0.0.1:81"}, nil)
	if e := nodetest.Usable(node, "web"); err != nil || len(e) != 1 || e[0].Port() != 81 {
		t.Errorf("a service by hand after a drain: %v, %v", e, err)
	}
	clitest.WantError(t, "offer", node.Offer(selkie.Service{Name: "web", Addr: netip.MustParseAddrPort("10.0.0.1:82")}), "")
	_, err = tags.Change(nil, []string{key})
	clitest.WantError(t, "unset", err, "belongs to")
	for _, tag := range [][2]string{{key, "10.0.0.1:82"}, {"selkie.service.db", "10.0.0.1:1"}, {drained, "deploy"}, {drained, "other"}} {
		_, err = tags.Change(map[string]string{tag[0]: tag[1], "role": "db"}, nil)
		clitest.WantError(t, fmt.Sprint(tag), err, "belongs to")
		if _, isSet := node.Self().Tag("role"); isSet {
			t.Errorf("the refused change with %v has set another tag", tag)
		}
	}
	_, err = tags.Configure(map[string]string{key: "10.0.0.1:80", drained: "by hand", "zone": "a"})
	if got := fmt.Sprint(tags.tags(), len(nodetest.Usable(node, "web"))); err != nil || got != "map[zone:a] 1" {
		t.Errorf("a reload with them: %s, %v", got, err)
	}
}
