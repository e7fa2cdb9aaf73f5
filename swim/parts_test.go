package swim

import (
	"slices"
	"testing"
	"time"
)

// The parts of a core decide without it. These tests hand them what they need.

// membersOf returns members that are active and have answered us.
func membersOf(names ...string) *members[who, string] {
	m := &members[who, string]{roster: newRoster[who, string]()}
	for _, name := range names {
		slot := m.insert(who{name, 1})
		m.at(slot).flags |= isVerified
		m.enter(&m.active, slot, false)
	}
	return m
}

// lose makes a member one that is down.
func lose(m *members[who, string], name string) {
	slot := must(m.find(name))
	m.at(slot).state = Down
	m.leave(&m.active, slot)
	m.enter(&m.lost, slot, true)
}

// Rule 8.3: the answer to a sketch has what one of two members lacks, and asks for the rest.
func TestSyncerFindsWhatTwoMembersDoNotShare(t *testing.T) {
	ids := canonical[who]{codec: names}
	a, b := Member[who]{ID: who{"a", 1}}, Member[who]{ID: who{"b", 1}}
	ours, theirs := membersOf("b", "c", "d"), membersOf("a", "c", "e")
	var asking, answering syncer[who, string]
	asking.begin(1, b.ID, 1, testSketchKey)
	asking.sketchAll(asking.key, 20, a, ours, &ids)
	if !answering.received.parse(MessageSync, appendCells(nil, asking.key, 0, asking.sketch.Cells, false)) {
		t.Fatal("the cells are malformed")
	}
	d, ok := answering.answer(1, a.ID, b, theirs, &ids)
	if !ok || d.head != diffFound || !slices.Equal(d.lacked, []uint32{must(theirs.find("e"))}) {
		t.Fatalf("answers %+v, %v", d, ok)
	}
	if slots := asking.slotsOf(d.wanted, ours, nil); !slices.Equal(slots, []uint32{must(ours.find("d"))}) {
		t.Errorf("asks for slots %v, want that of d", slots)
	}
}

// Rule 8.2: digests that differ for a moment are no reason to compare lists. Those that
// stay different are, but not again at once.
func TestSyncerWaitsForGossip(t *testing.T) {
	var s syncer[who, string]
	ours, theirs := Digest{Sum: 1, Members: 3}, Digest{Sum: 2, Members: 3}
	now := Instant(time.Hour)
	s.compare(now, ours, ours, time.Second, time.Second)
	if s.compare(now.Add(time.Second), ours, theirs, time.Second, time.Second) {
		t.Error("compares lists while an update may be on its way")
	}
	ours.Stable, theirs.Stable = true, true
	if !s.compare(now.Add(time.Second), ours, theirs, time.Second, time.Second) {
		t.Error("does not compare lists though both are stable")
	}
	s.begin(now.Add(time.Second), who{"b", 1}, 1, testSketchKey)
	if s.compare(now.Add(2*time.Second), ours, theirs, time.Second, time.Second) {
		t.Error("compares lists again at once")
	}
}

// Rule 6.4: lost members are contacted in turn, and seeds that are not active.
func TestJoinerContactsWhoIsMissing(t *testing.T) {
	var j joiner[who, string]
	m := membersOf("b", "c")
	lose(m, "c")
	if !j.contacts.setSeeds([]who{{"a", 0}, {"b", 0}, {"s", 0}}, "a") {
		t.Fatal("three seeds are too many")
	}
	rnd := newRand(1)
	for _, want := range []string{"c", "s", "c", "s"} {
		if next, any := j.nextLost("a", m, rnd); !any || next.name != want {
			t.Errorf("contacts %v, %v, want %s", next, any, want)
		}
	}
	if j.anyLost("a", membersOf("b", "s")) {
		t.Error("contacts somebody though all seeds are active")
	}
}

// Rule 6.2: a list is read forwards, from one member, to its end.
func TestListReaderReadsOneList(t *testing.T) {
	var r listReader[who]
	b, c := who{"b", 1}, who{"c", 1}
	for i, step := range []struct {
		from    who
		page    uint32
		members int
		more    bool
	}{
		{b, firstPage, 5, true}, {c, firstPage, 5, false}, {b, 3, 5, false}, {b, 2, 5, true}, {b, 2, 5, false}, {b, 3, 0, false}, {b, 4, 5, false},
	} {
		if more := r.receive(step.from, step.page, step.members, 10, time.Second); more != step.more {
			t.Errorf("step %d: asks for more: %v", i, more)
		}
		r.requested = 10
	}
}

// Members that are down are notified in turn, until their time is over.
func TestNoticesNotifyTheDeadInTurn(t *testing.T) {
	var n notices[who, string]
	m := membersOf("b", "c", "d")
	for _, name := range []string{"b", "c"} {
		lose(m, name)
		n.addDead(deadMember[who]{id: who{name, 1}, until: 10})
	}
	n.addDead(deadMember[who]{id: who{"d", 1}, until: 10}) // it is back, and had not refuted
	for _, want := range []string{"b", "c", "b"} {
		if next, _, any := n.nextDead(10, m); !any || next.id.name != want {
			t.Errorf("notifies %v, %v, want %s", next.id, any, want)
		}
	}
	if next, _, any := n.nextDead(11, m); any {
		t.Errorf("notifies %v after its time", next.id)
	}
}

// A suspect hears once in a period what a sync told us of it.
func TestNoticesAlertASuspectOnceInAPeriod(t *testing.T) {
	n := notices[who, string]{sent: newAddressLog[string]()}
	m := membersOf("b", "c")
	m.at(must(m.find("b"))).state = Suspect
	for _, step := range []struct {
		now  Instant
		want bool
	}{{1, true}, {2, false}, {Instant(time.Second) + 1, true}} {
		n.alert(who{"b", 1})
		n.alert(who{"c", 1}) // it refuted meanwhile
		if slot, any := n.nextAlert(step.now, m, time.Second, newRand(1)); any != step.want || any && slot != must(m.find("b")) {
			t.Errorf("at %v: alerts slot %d, %v", step.now, slot, any)
		}
	}
}

// Rule 2.4: our next identity is above the newest that others named. Renewals that another
// process causes come ever later.
func TestSelfRenewsAboveTheNewest(t *testing.T) {
	var s self[who, string]
	s.setIdentity(who{"a", 1})
	s.renewal = renewal[who]{newest: who{"a", 7}, heard: true, stride: 1}
	if next, ok := s.successor(); !ok || next != (who{"a", 8}) {
		t.Errorf("the next identity is %v, %v", next, ok)
	}
	r := &s.renewal
	if r.delay(0, time.Second, false); r.next != Instant(time.Second/2) {
		t.Errorf("the next renewal is possible at %v", r.next)
	}
	r.contested = true
	for range 2 * conflictRenewals {
		r.delay(0, time.Second, false)
	}
	if r.next < Instant(conflictRenewals*conflictPeriods*time.Second) {
		t.Errorf("after a long conflict the next renewal is possible at %v", r.next)
	}
}

// Rule 8.4: a liar may leave thousands of unconfirmed members behind, which only some members know.
func TestDifferenceThatListsDoNotRepairIsLeftAlone(t *testing.T) {
	var s syncer[who, string]
	ours, theirs := Digest{Sum: 1, Members: 3}, Digest{Sum: 2, Members: 5000}
	now, exchanges := Instant(0), 0
	for range 10 {
		if now = now.Add(time.Minute); s.compare(now, ours, theirs, time.Second, time.Second) {
			s.begin(now, who{"b", 1}, 1, testSketchKey)
			s.giveUp()
			exchanges++
		}
	}
	if theirs.Sum++; exchanges != 2 || !s.compare(now, ours, theirs, time.Second, time.Second) {
		t.Errorf("%d exchanges, or none for another difference", exchanges)
	}
}
