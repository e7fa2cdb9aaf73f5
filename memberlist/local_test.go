package memberlist

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func withoutDelegate(m *machine) { m.conf.Delegate = nil }

// find returns the node that a machine lists under a name, or nil.
func (m *machine) find(name string) *Node {
	all := m.Members()
	if i := slices.IndexFunc(all, func(n *Node) bool { return n.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

func (m *machine) wantMeta(t *testing.T, name, want string) {
	t.Helper()
	if n := m.find(name); n == nil {
		t.Errorf("%s does not know %s", m.conf.Name, name)
	} else if string(n.Meta) != want {
		t.Errorf("%s has the metadata %q for %s, want %q", m.conf.Name, n.Meta, name, want)
	}
}

type conflictFunc func(existing, other *Node)

func (f conflictFunc) NotifyConflict(existing, other *Node) { f(existing, other) }

func TestLocalNodeIsAlwaysOnePointer(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		seen := make(chan *Node, 100)
		m := w.start(0, func(m *machine) {
			m.conf.Conflict = conflictFunc(func(existing, _ *Node) { seen <- existing })
			m.onEvent = func(_ NodeEventType, n *Node) {
				if n.Name == "m0" {
					seen <- n
				}
			}
		})
		local := m.LocalNode()
		w.join(w.start(1), m)
		w.join(w.start(2, named("m0")), m).Shutdown()
		m.step(func() { m.bridge.refute(7) })
		m.meta.Store(1)
		if err := m.UpdateNode(0); err != nil || string(local.Meta) != "1" {
			t.Errorf("after UpdateNode the metadata is %q, with the error %v", local.Meta, err)
		}
		seen <- m.find("m0")
		if err := m.Leave(0); err != nil {
			t.Fatal(err)
		}
		seen <- m.LocalNode()
		if synctest.Wait(); len(seen) < 6 {
			t.Errorf("%d nodes were seen, want those of three events, a conflict and two calls", len(seen))
		}
		for len(seen) > 0 {
			if n := <-seen; n != local {
				t.Errorf("got the node %p, want %p", n, local)
			}
		}
	})
}

func TestMetaWrittenBeforeAJoinIsKnownOnBothSides(t *testing.T) {
	for _, options := range [][]func(*machine){nil, {withoutDelegate}} {
		inWorld(t, func(t *testing.T, w *world) {
			seed, joiner := w.start(0, options...), w.start(1, options...)
			seed.LocalNode().Meta, joiner.LocalNode().Meta = []byte("seed"), []byte("joiner")
			w.join(joiner, seed)
			for range 2 {
				seed.wantMeta(t, "m1", "joiner")
				joiner.wantMeta(t, "m0", "seed")
				time.Sleep(2 * time.Minute)
			}
		})
	}
}

func TestMetaWrittenLaterIsAnnounced(t *testing.T) {
	for name, occasion := range map[string]func(*machine){
		"push/pull":  func(*machine) { time.Sleep(time.Minute) },
		"UpdateNode": func(m *machine) { m.UpdateNode(0) },
		"refutation": func(m *machine) { m.step(func() { m.bridge.refute(m.bridge.self.Incarnation) }) },
		"echo":       func(m *machine) { m.step(func() { m.bridge.handleAlive(new(m.bridge.self.Member)) }) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				all := w.cluster(3, withoutDelegate)
				meta := []byte("0")
				for _, digit := range []byte("12") { // The second change reuses the slice.
					meta[0], all[0].LocalNode().Meta = digit, meta
					all[0].LocalNode() // This orders the write before the reads of later push/pulls.
					occasion(all[0])
					time.Sleep(time.Second)
					for _, m := range all {
						m.wantMeta(t, "m0", string(digit))
					}
					all[0].LocalNode() // This orders the next write after the reads so far.
				}
			})
		})
	}
}

func TestNodeMetaReplacesWrittenMetaInUpdateNode(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2)
		all[0].LocalNode().Meta = []byte("written")
		if err := all[0].UpdateNode(0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		for _, m := range all {
			m.wantMeta(t, "m0", "0")
		}
	})
}

func TestWrittenMetaThatIsTooLargeIsReportedAndNotAnnounced(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		seed, m := w.start(0), w.start(1, withoutDelegate)
		m.LocalNode().Meta = []byte(strings.Repeat("x", MetaMaxSize+1))
		w.join(m, seed)
		time.Sleep(2 * time.Minute)
		if err, logged := m.UpdateNode(0), m.journal.count("513 bytes"); err == nil || logged != 1 {
			t.Errorf("UpdateNode returned %v, and the size was logged %d times", err, logged)
		}
		seed.wantMeta(t, "m1", "")
	})
}

func TestLocalNodeDoesNotChangeWhileADelegateHasIt(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var last atomic.Value
		m := w.start(0, func(m *machine) {
			m.onEvent = func(_ NodeEventType, n *Node) {
				before := string(n.Meta)
				if time.Sleep(100 * time.Millisecond); string(n.Meta) != before {
					t.Errorf("the metadata changed from %q to %q during an event", before, n.Meta)
				}
				last.Store(before)
			}
		})
		var updates sync.WaitGroup
		for range 5 {
			m.meta.Add(1)
			updates.Go(func() { m.UpdateNode(0) })
			time.Sleep(30 * time.Millisecond)
		}
		updates.Wait()
		if m.wantMeta(t, "m0", "5"); last.Load() != "5" {
			t.Errorf("the last event had the metadata %q", last.Load())
		}
	})
}

// Programs keep the nodes of their events, and read all of them in each event.
func TestLocalNodeDoesNotChangeDuringAnEventOfAnotherMember(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var local *Node
		m := w.start(0, func(m *machine) {
			m.onEvent = func(_ NodeEventType, n *Node) {
				if n.Name == "m0" {
					local = n
					return
				}
				before := string(local.Meta)
				time.Sleep(time.Second)
				if string(local.Meta) != before {
					t.Errorf("the metadata changed from %q to %q during an event", before, local.Meta)
				}
			}
		})
		go join(w.start(1).Memberlist, m.Memberlist)
		time.Sleep(time.Second / 2)
		m.meta.Store(1)
		if err := m.UpdateNode(0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		m.wantMeta(t, "m0", "1")
	})
}
