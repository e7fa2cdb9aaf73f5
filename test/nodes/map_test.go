package nodes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/mem"
)

func set(t *testing.T, m *selkie.Map, key, value string) {
	t.Helper()
	if err := m.Set(key, []byte(value)); err != nil {
		t.Fatal(err)
	}
}

// wantEntries checks the entries of a map, as "key=value …".
func wantEntries(t *testing.T, n *selkie.Node, name, want string) {
	t.Helper()
	var got []string
	for key, value := range n.Map(name).All() {
		got = append(got, fmt.Sprintf("%s=%s", key, value))
	}
	if strings.Join(got, " ") != want {
		t.Errorf("%v has %v in %s, want %s", n.Self().Addr(), got, name, want)
	}
}

func TestMapIsTheSameEverywhere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Cluster(t, mem.NewNetwork(), 5)
		set(t, nodes[0].Map("m"), "b", "1")
		wantEntries(t, nodes[0], "m", "b=1") // at once
		set(t, nodes[1].Map("m"), "a", "2")
		set(t, nodes[1].Map("other"), "a", "3")
		time.Sleep(time.Second)
		set(t, nodes[2].Map("m"), "b", "later")
		time.Sleep(time.Second)
		for _, n := range nodes {
			wantEntries(t, n, "m", "a=2 b=later")
			wantEntries(t, n, "other", "a=3")
		}
		if err := nodes[3].Map("m").Delete("b"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		for _, n := range nodes {
			wantEntries(t, n, "m", "a=2")
		}
	})
}

// A newcomer has everything when Join returns, a thousand entries as well as large ones.
func TestJoinBringsAllEntries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork()
		network.Latency = 500 * time.Microsecond
		first := nodetest.Start(t, network, parttest.Addr(0))
		large := strings.Repeat("x", 60_000)
		for i := range 10_000 {
			set(t, first.Map("m"), fmt.Sprint(i), strings.Repeat("v", 40))
		}
		time.Sleep(time.Second)
		set(t, first.Map("m"), "large", large)
		n := nodetest.Start(t, network, parttest.Addr(1))
		began := time.Now()
		if err := n.Join(t.Context(), parttest.Addr(0)); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > 300*time.Millisecond {
			t.Errorf("took %v", took)
		}
		if got := len(maps.Collect(n.Map("m").All())); got != 10_001 {
			t.Errorf("%d entries", got)
		}
	})
}

func TestLargeValueReachesOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Cluster(t, mem.NewNetwork(), 3)
		large := strings.Repeat("x", 64<<10)
		set(t, nodes[0].Map("m"), "a", large)
		time.Sleep(10 * time.Second)
		for _, n := range nodes {
			wantEntries(t, n, "m", "a="+large)
		}
	})
}

func TestWatchHasEveryEntryAndThenEveryChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Cluster(t, mem.NewNetwork(), 2)
		m := nodes[0].Map("m")
		set(t, m, "a", "1")
		set(t, m, "b", "1")
		time.Sleep(time.Second) // Otherwise the writes may count as changes, which have no order among keys.
		seen := make(chan string, 100)
		ctx, end := context.WithCancel(t.Context())
		go func() {
			for e := range nodes[1].Map("m").Watch(ctx) {
				seen <- fmt.Sprintf("%s=%s", e.Key, e.Value)
			}
			close(seen)
		}()
		time.Sleep(time.Second)
		set(t, m, "a", "2")
		time.Sleep(time.Second)
		if err := m.Delete("b"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		end()
		var got []string
		for s := range seen {
			got = append(got, s)
		}
		if want := "a=1 b=1 a=2 b="; strings.Join(got, " ") != want {
			t.Errorf("saw %v, want %s", got, want)
		}
	})
}

func TestMapsSurviveARestartOfAll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network, dirs := mem.NewNetwork(), []string{t.TempDir(), t.TempDir()}
		begin := func(i int) *selkie.Node {
			return nodetest.Start(t, network, parttest.Addr(i), keeping(dirs[i]), nodetest.Seeds(parttest.Addr(0), parttest.Addr(1)))
		}
		a, b := begin(0), begin(1)
		time.Sleep(5 * time.Second)
		set(t, a.Map("m"), "a", "1")
		set(t, a.Map("m"), "b", "1")
		time.Sleep(time.Second)
		if err := b.Map("m").Delete("b"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		a.Close()
		b.Close()
		time.Sleep(2 * 7 * 24 * time.Hour)
		b = begin(1)
		wantEntries(t, b, "m", "a=1")
		a = begin(0)
		time.Sleep(10 * time.Second)
		wantEntries(t, a, "m", "a=1")
		wantEntries(t, b, "m", "a=1")
	})
}

func TestMergedMapsKeepBothWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sum := func(c *selkie.Config) {
			c.Merge = map[string]selkie.MergeFunc{"longest": func(_ string, a, b []byte) []byte {
				if len(a) > len(b) || len(a) == len(b) && bytes.Compare(a, b) > 0 {
					return a
				}
				return b
			}}
		}
		network := mem.NewNetwork()
		a, b := nodetest.Start(t, network, parttest.Addr(0), sum), nodetest.Start(t, network, parttest.Addr(1), sum, nodetest.Seeds(parttest.Addr(0)))
		set(t, a.Map("longest"), "a", "aaaa")
		set(t, b.Map("longest"), "a", "bb")
		time.Sleep(10 * time.Second)
		wantEntries(t, a, "longest", "a=aaaa")
		wantEntries(t, b, "longest", "a=aaaa")
	})
}

func TestRefusedWritesSayWhy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0)).Map("m")
		if err := m.Set("a", make([]byte, 64<<10+1)); !errors.Is(err, swim.ErrTooBig) {
			t.Errorf("error %v, want %v", err, swim.ErrTooBig)
		}
		var err error
		for i := 0; err == nil; i++ {
			err = m.Set("a", fmt.Append(nil, i))
		}
		if !errors.Is(err, swim.ErrFull) || !strings.Contains(err.Error(), "second") {
			t.Errorf("error %v, want %v", err, swim.ErrFull)
		}
		foca := nodetest.Start(t, mem.NewNetwork(), parttest.Addr(0), func(c *selkie.Config) { c.Wire = selkie.WireFoca })
		if err := foca.Map("m").Set("a", nil); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("foca: error %v, want %v", err, errors.ErrUnsupported)
		}
		foca.Close()
		if err := foca.Map("m").Set("a", nil); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("closed: %v", err)
		}
	})
}

func TestMapsWithKeysAreListedAtEveryMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.Cluster(t, mem.NewNetwork(), 2)
		set(t, nodes[0].Map("a"), "1", "")
		set(t, nodes[0].Map("a"), "2", "x")
		set(t, nodes[0].Map("emptied"), "1", "x")
		if err := nodes[0].Map("emptied").Delete("1"); err != nil {
			t.Fatal(err)
		}
		nodes[1].Map("only opened")
		time.Sleep(time.Second)
		if got := fmt.Sprint(nodes[1].Maps()); got != "map[a:2]" {
			t.Error(got)
		}
	})
}
