package replica

import (
	"errors"
	"fmt"
	"math"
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
