package presence

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// moment is enough for a change or a small copy to cross the LAN.
const moment = 100 * time.Millisecond

func describe(entries []Entry) (lines []string) {
	for _, e := range entries {
		lines = append(lines, fmt.Sprintf("%s=%s at %v", e.Key, e.Value, e.Member.Addr().Addr()))
	}
	return lines
}

func TestOneKeyCanBeOnSeveralMembers(t *testing.T) {
	t.Parallel()
	atSite(t, 3, func(t *testing.T, s site) {
		a, b, c := s.member(0), s.member(1), s.member(2)
		b.set(t, "ada", "laptop")
		a.set(t, "grace", "")
		a.set(t, "ada", "phone")
		assert.Equal(t, "the writer's own read", describe(a.Get("grace")), []string{"grace= at 10.0.0.1"})
		s.awaitTables(moment)
		assert.Equal(t, "one key", describe(c.Get("ada")), []string{"ada=phone at 10.0.0.1", "ada=laptop at 10.0.0.2"})
		assert.Equal(t, "all entries", describe(slices.Collect(c.All())), append(describe(c.Get("ada")), "grace= at 10.0.0.1"))
		assert.Equal(t, "the count", c.Stats().Entries, 3)

		c.delete("ada")
		a.delete("ada")
		s.awaitTables(moment)
		assert.Equal(t, "the key afterwards", describe(c.Get("ada")), []string{"ada=laptop at 10.0.0.2"})
	})
}

func TestSetCopiesTheValue(t *testing.T) {
	t.Parallel()
	atSite(t, 1, func(t *testing.T, s site) {
		value := []byte("phone")
		assert.Must(t, s.member(0).Set("ada", value))
		clear(value)
		assert.Equal(t, "the value", string(s.member(0).Get("ada")[0].Value), "phone")
	})
}

func TestOpenReturnsOneTableForEachName(t *testing.T) {
	t.Parallel()
	atSite(t, 2, func(t *testing.T, s site) {
		a, b := s.member(0), s.member(1)
		again, err := Open(a.node, "online")
		assert.Must(t, err)
		assert.Equal(t, "the table is the same", again == a.Table, true)

		rooms, err := Open(a.node, "rooms")
		assert.Must(t, err)
		assert.Must(t, rooms.Set("lobby", nil))
		time.Sleep(time.Second)
		assert.Equal(t, "the entries of the other table", b.Stats().Entries, 0)

		_, err = Open(a.node, strings.Repeat("x", 255))
		assert.WantError(t, "a long name", err, selkie.ErrTooBig)
	})
}

func TestClosingTheNodeEndsTheTable(t *testing.T) {
	t.Parallel()
	inWorld(t, 2, func(t *testing.T, w *world) {
		a := w.members[0]
		time.AfterFunc(time.Second, a.kill)
		for range a.Watch(t.Context()) {
		}
		synctest.Wait()
		assert.WantError(t, "Set", a.Set("ada", nil), selkie.ErrClosed)
		assert.WantError(t, "WaitReady", a.WaitReady(t.Context()), selkie.ErrClosed)
		_, err := Open(a.node, "online")
		assert.WantError(t, "Open", err, selkie.ErrClosed)
	})
}

func TestEntriesVanishWithTheDownEventInOneBatch(t *testing.T) {
	t.Parallel()
	atSite(t, 3, func(t *testing.T, s site) {
		reader, victim := s.member(0), s.member(2)
		victim.logIn(t, 0, 3000)
		s.awaitTables(time.Second)
		watcher := reader.mirror(t)
		s.Members()[2].CutPower()
		for event := range reader.node.Watch(t.Context()) {
			if event.Kind == selkie.EventDown {
				break
			}
			assert.Equal(t, "the entries before the event", reader.Stats().Entries, 3000)
		}
		assert.Equal(t, "the entries at the event", reader.Stats().Entries+len(reader.Get(user(1))), 0)
		assert.Equal(t, "the state in the batch", watcher.history()[1][0].Member.State, selkie.Down)
		assert.Equal(t, "the batches", watcher.sizes(), []int{3000, 3000})

		time.Sleep(keepHidden + 2*compareInterval)
		assert.Equal(t, "the bytes that are kept", reader.Stats().Bytes, 0)
	})
}

func TestEntriesReturnAfterAPartitionWithoutANewCopy(t *testing.T) {
	t.Parallel()
	long.Only(t)
	atSite(t, 4, func(t *testing.T, s site) {
		for i, m := range s.members() {
			m.logIn(t, 1000*i, 1000*(i+1))
		}
		s.awaitTables(time.Second)
		reader, absent := s.member(0), s.member(3)
		copies := reader.Stats().Copies
		s.Partition(s.Members()[3])
		time.Sleep(45 * time.Second)
		assert.Must(t, reader.listing().differs(entriesOf(s.members()[:3]...)))
		within(t, time.Minute, func() error { return absent.listing().differs(entriesOf(absent)) })
		if absent.Ready() == nil {
			t.Error("the member that is cut off claims to have all entries")
		}

		watcher := reader.mirror(t)
		absent.delete(user(3000))
		s.Heal()
		s.Patience = time.Minute
		s.AwaitAgreement()
		s.awaitTables(time.Second)
		assert.Equal(t, "the batches", watcher.sizes(), []int{3000, 999})
		assert.Equal(t, "the copies", reader.Stats().Copies, copies)
	})
}

func TestARestartedMemberHasNoneOfItsOldEntries(t *testing.T) {
	t.Parallel()
	for _, pause := range []time.Duration{0, time.Minute} {
		atSite(t, 3, func(t *testing.T, s site) {
			s.member(2).set(t, "old", "")
			s.awaitTables(moment)
			watcher := s.member(0).mirror(t)
			s.Members()[2].Kill()
			time.Sleep(pause)
			s.Members()[2].Restart()
			s.member(2).set(t, "new", "") // The version is the same as that of the old process.
			s.awaitTables(10 * time.Second)
			var keys []string
			for _, e := range slices.Concat(watcher.history()...) {
				keys = append(keys, fmt.Sprint(e.Key, " ", e.Value != nil))
			}
			slices.Sort(keys)
			assert.Equal(t, "what the watcher saw", keys, []string{"new true", "old false", "old true"})
		})
	}
}

func TestEntriesEndWithLeaveAndReturnWithJoin(t *testing.T) {
	t.Parallel()
	atSite(t, 3, func(t *testing.T, s site) {
		reader, leaver := s.member(0), s.member(2)
		leaver.set(t, "ada", "phone")
		s.awaitTables(moment)
		own := leaver.mirror(t)
		assert.Must(t, leaver.node.Leave(t.Context()))
		time.Sleep(time.Second)
		assert.Equal(t, "the bytes that a reader keeps", reader.Stats().Bytes, 0)
		assert.Equal(t, "the member's own entries", leaver.Stats().Entries+len(own.listing()), 0)

		assert.WantError(t, "Set", leaver.Set("grace", nil), selkie.ErrLeft)
		assert.Must(t, leaver.node.Join(t.Context(), reader.addr.String()))
		leaver.set(t, "grace", "phone")
		s.awaitTables(5 * time.Second)
		assert.Must(t, own.listing().differs(entriesOf(leaver)))
	})
}

func TestEntriesFollowAMemberToANewAddress(t *testing.T) {
	t.Parallel()
	inWorld(t, 2, func(t *testing.T, w *world) {
		machine, node := startOnMachine(t, w, 2)
		mover := w.open(node, nil)
		w.members = append(w.members, mover)
		mover.set(t, "ada", "phone")
		w.within(10*time.Second, w.checkTables)
		own := mover.mirror(t)

		mover.addr = addrOf(9)
		machine.MoveTo(mover.addr)
		w.within(90*time.Second, w.checkTables)
		assert.Must(t, own.listing().differs(entriesOf(mover)))
	})
}

func TestReadyTellsUnknownFromEmpty(t *testing.T) {
	t.Parallel()
	long.Only(t)
	inWorld(t, 30, func(t *testing.T, w *world) {
		for i, m := range w.members {
			m.logIn(t, 100*i, 100*(i+1))
		}
		// More members are silent than large pages are requested at once. No member can relay to them.
		reachable := w.members[:10]
		isSilent := func(at netip.AddrPort) bool { return at.Compare(addrOf(10)) >= 0 && at != addrOf(30) }
		w.cut(func(from, to netip.AddrPort) bool { return isSilent(from) != isSilent(to) })
		reader := w.start(30)
		if reader.Ready() == nil {
			t.Error("the table is ready before the node has joined")
		}
		w.within(3*time.Second, func() error { return reader.listing().differs(entriesOf(reachable...)) })
		ctx, cancel := context.WithTimeout(t.Context(), moment)
		defer cancel()
		err := reader.WaitReady(ctx)
		assert.WantError(t, "WaitReady", err, context.DeadlineExceeded)
		if !strings.Contains(err.Error(), "lacks the entries of 20 members, among them 10.0.0.11:7946") {
			t.Errorf("the error is %q", err)
		}

		w.cut(nil)
		assert.Must(t, reader.WaitReady(t.Context()))
		w.members = append(w.members, reader)
		w.within(time.Minute, w.checkTables)
	}, keepSilentMembers)
}

// keepSilentMembers lets a member be cut off from all others for a while without being declared
// down.
func keepSilentMembers(c *selkie.Config) { c.Protocol.LongestPause = time.Minute }

func TestAReaderThatKnowsOfAGapIsNotReady(t *testing.T) {
	t.Parallel()
	atSite(t, 3, func(t *testing.T, s site) {
		writer, reader := s.member(1), s.member(2)
		writer.set(t, "small", "v") // The first broadcast of a member leaves only if it gets answers.
		time.Sleep(time.Second)
		assert.Must(t, s.checkTables())
		s.CutOneWay(s.Members()[0], s.Members()[1])
		s.CutOneWay(s.Members()[2], s.Members()[1])
		writer.set(t, "large", strings.Repeat("v", 2000)) // The notice leaves, but no request arrives.
		time.Sleep(5 * time.Second)
		assert.WantError(t, "Ready", reader.Ready(), errNotCopied)
		s.Heal()
		s.awaitTables(repairBound)
	}, keepSilentMembers)
}

func TestAMemberWhoseSeedsAreSilentIsNotReady(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		alone := w.start(5)
		time.Sleep(time.Minute)
		if alone.Ready() == nil {
			t.Error("the table claims that nobody is online")
		}
		w.start(0).set(t, "ada", "phone")
		assert.Must(t, alone.WaitReady(t.Context()))
		assert.Equal(t, "the entries", alone.Stats().Entries, 1)
	})
}

func TestAClusterOfOneIsReady(t *testing.T) {
	t.Parallel()
	for _, seeds := range [][]string{nil, {parttest.Addr(0)}} {
		inWorld(t, 1, func(t *testing.T, w *world) { assert.Must(t, w.members[0].Ready()) }, nodetest.Seeds(seeds...))
	}
}

func TestWaitReadyMeansThatAllEntriesAreThere(t *testing.T) {
	t.Parallel()
	atSite(t, 5, func(t *testing.T, s site) {
		for i, m := range s.members() {
			m.logIn(t, 500*i, 500*(i+1))
		}
		reader := s.Add().Program()
		assert.Must(t, reader.WaitReady(t.Context()))
		assert.Must(t, reader.listing().differs(entriesOf(s.members()...)))
	})
}

func TestMembersWithoutTheTableAreAskedOnce(t *testing.T) {
	t.Parallel()
	inWorld(t, 2, func(t *testing.T, w *world) {
		node, socket := w.startNode(2)
		time.Sleep(10 * time.Second)
		w.members[0].set(t, "ada", "phone")
		w.within(moment, w.checkTables)
		for range 600 {
			time.Sleep(moment)
			w.members[0].mu.RLock()
			isAsking := w.members[0].replicas[node.Self().Addr()].stopFetch != nil
			w.members[0].mu.RUnlock()
			assert.Equal(t, "the member is being asked", isAsking, false)
		}
		assert.Equal(t, "the partners of comparisons", len(w.members[0].review()), 1)
		nodetest.WantCalm(t, []*selkie.Node{w.members[0].node, w.members[1].node, node})

		late := w.open(node, socket)
		w.members = append(w.members, late)
		late.set(t, "grace", "phone")
		w.within(moment, w.checkTables)
	})
}

func TestALostLastChangeIsFound(t *testing.T) {
	t.Parallel()
	atSite(t, 5, func(t *testing.T, s site) {
		writer, reader := s.member(1), s.member(0)
		stop := reader.loseBroadcasts()
		for number := 0; s.checkTables() == nil; number++ { // The table takes its turn with the other receivers.
			if number == 100 {
				t.Fatal("no change is lost")
			}
			writer.set(t, "ada", fmt.Sprint(number))
			time.Sleep(moment)
		}
		stop()
		s.awaitTables(lostLastChangeBound)
	})
}

func TestLargeValuesAndSmallLimitsOfTheNode(t *testing.T) {
	t.Parallel()
	for name, configure := range map[string]func(*selkie.Config){
		"defaults":       func(*selkie.Config) {},
		"small packets":  func(c *selkie.Config) { c.Protocol = c.Protocol.WithDefaults(); c.Protocol.MaxPacket = 512 },
		"small messages": func(c *selkie.Config) { c.MaxMessage = 20_000 },
	} {
		t.Run(name, func(t *testing.T) {
			atSite(t, 2, func(t *testing.T, s site) {
				writer := s.member(0)
				writer.logIn(t, 0, 2000)
				writer.set(t, strings.Repeat("k", maxKey), strings.Repeat("v", maxValue))
				writer.logIn(t, 2000, 2100)
				s.awaitTables(time.Second)
				s.Add()
				s.AwaitAgreement()
				s.awaitTables(10 * time.Second)
			}, configure)
		})
	}
}

func TestAnEntryThatCannotBeSentIsReported(t *testing.T) {
	t.Parallel()
	atSite(t, 2, func(t *testing.T, s site) {
		s.member(0).set(t, "large", strings.Repeat("v", 5000))
		time.Sleep(time.Second)
		if err := s.member(1).Ready(); err == nil || !strings.Contains(err.Error(), "too large") {
			t.Errorf("Ready returned %v", err)
		}
		s.member(0).delete("large")
		s.awaitTables(repairBound)
	}, func(c *selkie.Config) { c.MaxMessage = 2000 })
}

func TestCopiesWorkWithoutTCP(t *testing.T) {
	t.Parallel()
	// A third member relays large pages in datagrams. Without one, the reader asks for small pages.
	for _, others := range []int{1, 2} {
		inWorld(t, others, func(t *testing.T, w *world) {
			w.members[0].logIn(t, 0, 1000)
			w.network.Change(func(c *simnet.Conditions) {
				c.Cut = simnet.Cutting(simnet.TCP, nodetest.Around(parttest.Addr(others)))
			})
			w.members = append(w.members, w.start(others))
			time.Sleep(requestTimeout)
			w.within(repairBound, w.checkTables)
		})
	}
}

func TestLimitsChangeNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const entry = 16 + len(device) + entryOverhead
		w := newWorld(t)
		w.limits = limits{own: 10 * entry, all: 15 * entry, ceiling: 30 * entry}
		w.grow(2)
		a, b := w.members[0], w.members[1]
		assert.WantError(t, "a long key", a.Set(strings.Repeat("k", maxKey+1), nil), selkie.ErrTooBig)
		assert.WantError(t, "a long value", a.Set("ada", make([]byte, maxValue+1)), selkie.ErrTooBig)
		a.logIn(t, 0, 10)
		assert.WantError(t, "too many own entries", a.Set(user(10), nil), selkie.ErrFull)
		assert.WantError(t, "a value that grows", a.Set(user(0), []byte(device+" ")), selkie.ErrFull)
		w.within(moment, w.checkTables)
		b.logIn(t, 10, 15)
		assert.WantError(t, "too many entries", b.Set(user(15), nil), selkie.ErrFull)
		b.set(t, user(10), strings.ToUpper(device))
		w.within(moment, w.checkTables)

		a.delete(user(0))
		w.within(moment, w.checkTables)
		b.logIn(t, 15, 16)
		w.within(moment, w.checkTables)
	})
}

func TestAReaderAtItsCeilingSaysSoAndRecovers(t *testing.T) {
	t.Parallel()
	inWorld(t, 1, func(t *testing.T, w *world) {
		w.limits.ceiling = 10_000
		w.grow(1)
		writer, reader := w.members[0], w.members[1]
		writer.logIn(t, 0, 500)
		time.Sleep(time.Minute)
		assert.WantError(t, "Ready", reader.Ready(), selkie.ErrFull)
		assert.AtMost(t, "the reader's bytes", reader.Stats().Bytes, 10_000)
		for number := range 450 {
			writer.delete(user(number))
		}
		w.within(repairBound, w.checkTables)
	})
}

func TestMalformedMessagesAreCountedAndDropped(t *testing.T) {
	t.Parallel()
	atSite(t, 2, func(t *testing.T, s site) {
		a, b := s.member(0), s.member(1)
		valid := delta{process: 1, through: 1, latest: 1, changes: []record{{key: "ada", value: []byte("phone")}}}.encode()
		assert.Must(t, a.topic.Broadcast(nil))
		assert.Must(t, a.topic.Broadcast(valid[:len(valid)-1]))
		assert.Must(t, a.topic.Send(t.Context(), b.node.Self().ID, valid))
		_, err := a.topic.Request(t.Context(), b.node.Self().ID, []byte{kindFetch, 1})
		if _, isRefused := errors.AsType[*selkie.RefusedError](err); !isRefused {
			t.Errorf("a malformed request got %v", err)
		}
		a.set(t, "grace", "phone")
		s.awaitTables(moment)
		assert.Equal(t, "malformed messages", b.Stats().Malformed, 4)
	})
}

func TestASlowWatcherGetsOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	atSite(t, 1, func(t *testing.T, s site) {
		m := s.member(0)
		m.set(t, "ada", "phone")
		m.set(t, "grace", "phone")
		var batches [][]string
		for batch := range m.Watch(t.Context()) {
			batches = append(batches, describe(batch))
			if len(batches) == 2 {
				break
			}
			for number := range 10_000 {
				m.logIn(t, number, number+1)
				m.delete(user(number))
			}
			m.delete("ada")
			m.set(t, "ada", "phone")
			m.set(t, "grace", "laptop")
		}
		assert.Equal(t, "the second batch", batches[1], []string{"grace=laptop at 10.0.0.1"})
		assert.Equal(t, "the watchers afterwards", len(m.view.watchers), 0)
	})
}

// A reader that has missed more deletions than the journal keeps copies everything again.
func TestANewCopyReportsOnlyWhatHasChanged(t *testing.T) {
	t.Parallel()
	atSite(t, 2, func(t *testing.T, s site) {
		writer, reader := s.member(0), s.member(1)
		writer.logIn(t, 0, 5000)
		s.awaitTables(time.Second)
		watcher, copies := reader.mirror(t), reader.Stats().Copies

		writer.mu.Lock() // The changes come faster than they are broadcast.
		writer.write(&record{key: user(0)})
		for number := 5000; number < 15_000; number++ {
			writer.write(&record{key: user(number), value: []byte(device)})
			writer.write(&record{key: user(number)})
		}
		writer.mu.Unlock()
		delete(writer.own, user(0))
		s.awaitTables(time.Second)
		assert.Equal(t, "new copies", reader.Stats().Copies-copies, 1)
		assert.Equal(t, "the batches", watcher.sizes(), []int{5000, 1})
	})
}

func TestASlowLinkCausesNoFurtherCopies(t *testing.T) {
	t.Parallel()
	inWorld(t, 5, func(t *testing.T, w *world) {
		writer := w.members[0]
		writer.set(t, "first", "")
		w.within(moment, w.checkTables)
		host := writer.socket.Host()
		host.Limit(simnet.Resources{Rate: 256 * simnet.Kilobit})
		before := host.Sent()
		writer.logIn(t, 0, 10_000)
		time.Sleep(55 * time.Second) // The link needs 45 seconds for the entries alone.
		assert.Must(t, w.checkTables())
		needed := 4 * 10_000 * (16 + len(device) + 2)
		assert.AtMost(t, "the bytes that the writer sent, in per cent of the entries", 100*host.Sent().Since(before).Bytes()/needed, 150)
	})
}
