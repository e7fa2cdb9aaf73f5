package replica

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

func ownItem(owner string, version uint64, value string) []byte {
	var m Metadata
	m.SetOwn(owner, version, value)
	return m.Own()
}

func TestOnlyAnnouncedMetadataIsTaken(t *testing.T) {
	m := Metadata{Valid: func(value string) bool { return value != "damaged" }}
	m.SetOwn("self", 1, "ours")
	for _, step := range []struct {
		owner              string
		announced, version uint64
		value, want        string
		missing            int
	}{
		{"self", 2, 2, "a lie", "ours", 0},
		{"a", 0, 1, "unannounced", "", 0},
		{"a", 3, 3, "damaged", "", 1},
		{"a", 3, 2, "behind", "behind", 1},
		{"a", 3, 1, "older", "behind", 1},
		{"a", 3, math.MaxUint64, "ahead", "ahead", 0},
		{"a", 3, 3, "again", "ahead", 0},
		{"a", 4, 4, "next", "next", 0},
	} {
		m.Expect(step.owner, step.announced)
		err := m.take(ownItem(step.owner, step.version, step.value))
		if got := m.Get(step.owner); got != step.want || m.NumMissing() != step.missing || (err != nil) != (step.value == "damaged") {
			t.Errorf("after %q: %q, %d are missing, %v", step.value, got, m.NumMissing(), err)
		}
	}
}

func TestWantsGetRarerUntilTheOwnerIsHeard(t *testing.T) {
	var m Metadata
	m.Expect("a", 1)
	m.Heard("b")
	now, wants := start, 0
	for ; now.Sub(start) < time.Minute; wants++ {
		member, wait := m.Due(now)
		if now = now.Add(wait); member != "b" {
			t.Fatalf("%q is asked", member)
		}
		m.Want(now, packet)
	}
	if wants != 13 {
		t.Errorf("%d wants", wants)
	}
	m.Heard("a")
	m.Heard("b")
	if member, wait := m.Due(now); member != "a" || wait > 2*answerTime {
		t.Errorf("%q is asked", member)
	}
}

// fetchAll returns how many wants it takes to get the entries of members that join within a second. Answers
// with more than most entries get lost.
func fetchAll(t *testing.T, members, most int) (wants int) {
	var m, other Metadata
	for i := 0; i < members || m.NumMissing() > 0; i++ {
		now := start.Add(time.Duration(i) * time.Millisecond)
		if i < members {
			other.put(fmt.Sprint(i), 1, "name")
			m.Expect(fmt.Sprint(i), 1)
		}
		m.Heard("other")
		if _, wait := m.Due(now); wait > 0 {
			continue
		}
		want := m.Want(now, packet)
		answers, err := other.answer(now, want, packet)
		if len(answers) > most {
			answers = nil
		}
		for _, item := range answers {
			err = errors.Join(err, m.take(item))
		}
		if wants++; err != nil || len(want) > packet || wants > 100 {
			t.Fatalf("want %d has %d bytes, %d are missing: %v", wants, len(want), m.NumMissing(), err)
		}
	}
	return wants
}

func TestManyMembersAreWantedTogether(t *testing.T) {
	if wants := fetchAll(t, 1000, 1000); wants > 10 {
		t.Errorf("%d wants", wants)
	}
}

func TestMetadataArrivesWhereLargePacketsGetLost(t *testing.T) { fetchAll(t, 30, 1) }

// Large entries leave room for small ones, and what was replaced or removed takes none.
func TestMetadataOfAllIsBounded(t *testing.T) {
	var m Metadata
	large := strings.Repeat("x", MaxValue)
	offer := func(owner string, version uint64, value string) error {
		m.Expect(owner, version)
		return m.take(ownItem(owner, version, value))
	}
	var err error
	for i := 0; err == nil && i < 4000; i++ {
		err = offer(fmt.Sprint(i), 1, large)
	}
	if err != ErrFull || m.bytes > MaxAllMetadata || m.bytes < MaxAllMetadata/10*9 {
		t.Errorf("%d bytes, %v", m.bytes, err)
	}
	if err := errors.Join(offer("small", 1, large[:1000]), offer("0", 2, large)); err != nil {
		t.Error(err)
	}
	for owner := range m.Owners() {
		m.Forget(owner)
	}
	if m.bytes != 0 {
		t.Errorf("no entries take %d bytes", m.bytes)
	}
}

// lacking returns metadata that lacks the entries of the owners "0", "1" and so on.
func lacking(count int) *Metadata {
	m := &Metadata{}
	for i := range count {
		m.Expect(fmt.Sprint(i), 1)
	}
	return m
}

func TestSearchEndsWhenAnEntryIsNoLongerNeeded(t *testing.T) {
	for name, end := range map[string]func(*Metadata){
		"inactive":         func(m *Metadata) { m.Expect("0", 0) },
		"forgotten":        func(m *Metadata) { m.Forget("0") },
		"our new identity": func(m *Metadata) { m.SetOwn("0", 1, "") },
	} {
		m := lacking(1)
		if end(m); m.NumMissing() != 0 {
			t.Errorf("%s: it is still missing", name)
		}
	}
}

func TestOwnEntryEndsWithItsIdentity(t *testing.T) {
	var m Metadata
	m.SetOwn("old", 1, "value")
	m.SetOwn("new", 0, "value")
	if owners := slices.Collect(m.Owners()); len(owners) != 0 {
		t.Errorf("there are entries of %v", owners)
	}
}

func TestRepeatedAnnouncementKeepsTheBackoff(t *testing.T) {
	m := lacking(1)
	m.Want(start, packet)
	_, before := m.Due(start)
	m.Expect("0", 1)
	if _, after := m.Due(start); after != before {
		t.Errorf("%v became %v", before, after)
	}
}

func TestOwnerIsPreferredUntilItWasAskedOrIsNotNeeded(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*Metadata)
		want string
	}{
		"not asked":  {func(*Metadata) {}, "0"},
		"asked once": {func(m *Metadata) { m.Want(start, packet) }, "0"},
		"asked in vain": {func(m *Metadata) {
			for range ownerWants {
				m.Want(start, packet)
			}
		}, "other"},
		"asked while many entries are missing": {func(m *Metadata) {
			for i := range fewMissing {
				m.Expect(fmt.Sprint("more", i), 1)
			}
			m.Want(start, packet)
		}, "other"},
		"forgotten": {func(m *Metadata) { m.Forget("0") }, "other"},
	} {
		m := lacking(2)
		m.Heard("0")
		c.then(m)
		m.Heard("other")
		if got, _ := m.Due(start); got != c.want {
			t.Errorf("%s: it asks %q", name, got)
		}
	}
}

func TestUnansweredWantsInDatagramsGetSmall(t *testing.T) {
	for _, c := range []struct {
		heard string
		room  int
		want  string
	}{{"other", packet, "all all one all one "}, {"0", packet, "all all one one one "}, {"0", MaxValue, "all all all all all "}} {
		m, got := lacking(50), ""
		for range 5 {
			if m.Heard(c.heard); len(m.Want(start, c.room)) < 50 {
				got += "one "
			} else {
				got += "all "
			}
		}
		if got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestSmallWantHasAPartOfTheOwnersAndTheAskedMember(t *testing.T) {
	m := lacking(1000)
	m.Heard("0")
	wanted, count := filter(m.Want(start, 30)[1:]), 0
	for _, w := range m.missing {
		if wanted.has(w.hash) {
			count++
		}
	}
	if !wanted.has(hashOf("0")) || count > 200 {
		t.Errorf("%d are wanted, the asked member: %v", count, wanted.has(hashOf("0")))
	}
}

func TestAnswerWithMetadataKeepsItsLimits(t *testing.T) {
	const size = 100 // of each item
	for name, c := range map[string]struct{ want, room, budget, items int }{
		"entries fill their room":         {10, size, answerRate, maxAnswer},
		"the rate is used up":             {10, size, 10*lookupBytes + 2*size, 2},
		"entries are too large":           {size - 2, size - 1, answerRate, 1},
		"and the want cannot be returned": {size - 1, size - 1, answerRate, 0},
		"empty filter":                    {1 + filterHead, size, answerRate, 0},
	} {
		m := Metadata{answered: rate{float64(c.budget), start}}
		for i := range 10 {
			m.put(fmt.Sprint(i), 1, strings.Repeat("x", size-MetadataSize("0", "")))
		}
		if items, _ := m.answer(start, bytes.Repeat([]byte{0xff}, c.want), c.room); len(items) != c.items {
			t.Errorf("%s: %d items, want %d", name, len(items), c.items)
		}
	}
}

func TestSnapshotHasLargeMetadataInTheOrderOfPrioritiesWithinItsBudget(t *testing.T) {
	values := map[string]struct {
		size     int
		priority Priority
	}{
		"1": {maxSmall, 9},
		"2": {largeBudget / 2, 2},
		"3": {largeBudget/2 + 1, 1},
		"4": {largeBudget / 4, 3},
		"5": {largeBudget / 4, 4},
		"6": {largeBudget, Essential},
	}
	s, restored := new(Metadata), lacking(len(values)+1)
	s.SetOwn("0", 1, "ours")
	for owner, value := range values {
		s.put(owner, 1, strings.Repeat("x", value.size))
	}
	var got []string
	restored.Changed = func(owner string) { got = append(got, owner) }
	snapshot := s.Snapshot(func(owner string) Priority { return values[owner].priority })
	want := []string{"1", "3", "4", "6"}
	if err := restored.Restore(snapshot); err != nil || !slices.Equal(got, want) {
		t.Errorf("restored %v, %v, want %v", got, err, want)
	}
}
