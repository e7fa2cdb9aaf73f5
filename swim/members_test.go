package swim

import (
	"testing"
	"time"
)

func TestMembersCountAndForget(t *testing.T) {
	g := newRig(t, "b", "c", "d", "e")
	g.know("b suspect 0, c left")
	g.unconfirm("d")
	m := g.members
	equal(t, "counts", [...]int{m.numActive(), m.numSuspects(), m.numUnconfirmed(), m.numLost(), m.numGone()}, [...]int{2, 1, 1, 1, 1})
	equal(t, "members in the digest", m.currentDigest().Members, 4)
	equal(t, "changed after now", m.changedSince(g.now), false)
	equal(t, "first tombstone", must(m.takeTombstone()), g.slot("c"))
	_, any := m.takeTombstone()
	equal(t, "an unconfirmed member makes room", any, false)
	_, known := m.findID(who{"b", 2})
	equal(t, "another identity is found", known, false)
}

func TestMemberSpeaksForTwoRoundsOfProbes(t *testing.T) {
	g := newRig(t, "b", "c")
	g.now = 1
	equal(t, "never heard", g.members.speaks(0), false)
	g.members.times(0).heard = g.now
	g.wait(4*time.Second - 1)
	equal(t, "just in time", g.members.speaks(0), true)
	g.wait(1)
	equal(t, "too late", g.members.speaks(0), false)
}

func TestDigestsOfDifferentSizesDiffer(t *testing.T) {
	equal(t, "equal", Digest{Sum: 1, Members: 1}.equal(Digest{Sum: 1, Members: 2}), false)
}

func TestTombstoneIsExtendedOnce(t *testing.T) {
	g := newRig(t)
	g.merge(origin{owner: true}, "b down 0 remaining=1s, b down 0 remaining=2s, b down 0 remaining=2s")
	equal(t, "remaining", g.members.remaining(0), 2000)
	equal(t, "entries", g.members.tombstones.Len(), 2)
}
