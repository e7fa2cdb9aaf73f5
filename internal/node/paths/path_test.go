package paths

import (
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
)

const (
	pause  = 50 * time.Millisecond
	room   = 1400
	memory = time.Minute
)

func member(t *testing.T, host byte, generation uint64) swim.ID {
	t.Helper()
	id, err := swim.NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), 7946), generation)
	assert.Must(t, err)
	return id
}

// A network answers the probes of a path at once, or not at all.
type network struct {
	largestDatagram int // It is 0 if no datagram passes.
	hasStreams      bool
	relay           swim.ID
	isFull          bool // Replies are late.
}

// A driver has a path whose line begins a call every few milliseconds.
type driver struct {
	Path
	now      swim.Instant
	searches int
}

func newDriver(t *testing.T) *driver {
	t.Helper()
	d := &driver{Path: New(member(t, 1, 1), true, memory), now: swim.Instant(time.Second)}
	d.SetPause(pause)
	return d
}

// run makes calls of some size for a while.
func (d *driver) run(n network, size int, lasts time.Duration) {
	for end := d.now.Add(lasts); d.now < end; d.now = d.now.Add(5 * time.Millisecond) {
		d.NoteUse(d.now)
		d.NoteCall(d.now)
		d.call(n, size)
		if d.now >= d.Due() {
			d.follow(n, d.Next(d.now, true))
		}
	}
}

func (d *driver) call(n network, size int) {
	switch way := d.Way(size <= d.Room(room)); {
	case way == Datagram && size <= n.largestDatagram:
		d.NoteDatagram(size, d.now)
	case way == Datagram:
		d.NoteSilence(d.now)
		d.NoteLoss(size, d.now)
	case way == Stream && n.hasStreams:
		d.NoteStream(d.now)
	case way == Stream:
		d.NoteSilence(d.now)
		d.NoteStuck(Stuck, d.now)
	}
}

func (d *driver) follow(n network, step Step) {
	if step.PaddedProbe > 0 && step.PaddedProbe <= n.largestDatagram {
		d.NoteDatagram(step.PaddedProbe, d.now)
	}
	if step.Probe && n.largestDatagram > 0 {
		d.NoteProbeReply(n.isFull, d.now)
	}
	if step.StreamProbe {
		d.NoteStreamProbe(n.hasStreams, d.now)
	}
	if step.Search != (Search{}) {
		d.searches++
		d.NoteSearch(step.Search, n.relay, d.now)
	}
}

func TestAPathFindsAWayAndReturnsToTheUsualOne(t *testing.T) {
	relay := member(t, 2, 1)
	healthy := network{largestDatagram: room, hasStreams: true, relay: relay}
	for name, test := range map[string]struct {
		network      network
		size         int
		during, then Way
	}{
		"UDP is blocked":              {network{hasStreams: true, relay: relay}, 100, Stream, Datagram},
		"TCP is blocked":              {network{largestDatagram: room, relay: relay}, 5000, Detour, Stream},
		"both are blocked":            {network{relay: relay}, 100, Detour, Datagram},
		"large datagrams are dropped": {network{largestDatagram: 1200, hasStreams: true}, 1300, Stream, Datagram},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t)
			d.run(test.network, test.size, time.Second)
			assert.Equal(t, "the way", d.Way(test.size <= d.Room(room)), test.during)
			d.run(healthy, test.size, 2*time.Second)
			assert.Equal(t, "the way afterwards", d.Way(test.size <= d.Room(room)), test.then)
			assert.Equal(t, "the state afterwards", d.State(), Direct)
		})
	}
}

func TestAFullLinkSetsNoLimitOnTheSize(t *testing.T) {
	d := newDriver(t)
	d.run(network{largestDatagram: 600, hasStreams: true, isFull: true}, 1300, 10*time.Second)
	assert.Equal(t, "the room", d.Room(room), room)
}

func TestADeadMemberCausesFewSearches(t *testing.T) {
	d := newDriver(t)
	d.run(network{}, 100, time.Minute)
	assert.Equal(t, "the state", d.State(), Probing)
	if d.searches < 10 || d.searches > 25 {
		t.Errorf("there were %d searches in a minute", d.searches)
	}
}

// A full search that the driver never sees would never end, and no other could begin.
func TestAGuessDoesNotDisplaceAFullSearch(t *testing.T) {
	d := newDriver(t)
	d.NoteSilence(d.now)
	d.NoteStuck(Stuck, d.now)
	for d.probing.unanswered < cutProbes-1 {
		d.now = max(d.now, d.Due())
		d.Next(d.now, true)
	}
	d.now = d.Due()
	d.NoteStreamProbe(false, d.now) // This asks for a full search just as the guess is due.

	relay := member(t, 2, 1)
	d.run(network{}, 100, time.Second)
	d.run(network{relay: relay}, 100, 10*time.Second)
	assert.Equal(t, "the relay", d.Relay(), relay)
}

func TestAResetLeavesNothingToTheNextProcess(t *testing.T) {
	d := newDriver(t)
	d.run(network{largestDatagram: 1200, relay: member(t, 2, 1)}, 1300, 5*time.Second)
	d.run(network{relay: member(t, 2, 1)}, 100, 5*time.Second)
	next := member(t, 1, 2)
	d.Reset(next)
	assert.Equal(t, "the path", d.Path, New(next, true, memory))
}

func TestCallsWithAndWithoutProbesLearnFromEachOther(t *testing.T) {
	to, relay := member(t, 1, 1), member(t, 2, 1)
	now := swim.Instant(time.Second)
	table := NewTable(Config{Clock: func() swim.Instant { return now }, RoundTrip: time.Second / 2, HasSecondWay: true})
	small := Trial{Size: 100, Room: room}

	table.NoteAnswer(to, small, Detour, relay, true)
	held := table.Hold(to)
	assert.Equal(t, "the state for a line", held.State(), Through)
	way, _ := table.FirstWay(member(t, 1, 2), small)
	assert.Equal(t, "the way to the next process", way, Datagram)

	held.NoteProbeReply(false, now)
	way, _ = table.FirstWay(to, small)
	assert.Equal(t, "the way after the line's probe", way, Datagram)

	now = now.Add(time.Hour)
	table.Expire()
	assert.Equal(t, "the paths while one is held", table.Len(), 1)
	table.Release(held)
	table.Expire()
	assert.Equal(t, "the paths in the end", table.Len(), 0)
}

// A call on a stream can outlast its member, and no new call then sets the pause.
func TestAPathThatWasResetPausesBetweenItsProbes(t *testing.T) {
	d := newDriver(t)
	d.Reset(member(t, 1, 2))
	d.NoteSilence(d.now)
	for range 20 {
		d.now = max(d.now, d.Due())
		d.follow(network{}, d.Next(d.now, true))
		if d.Due() <= d.now {
			t.Fatal("the next step is due at once")
		}
	}
}

func TestASlowMemberGetsFewPaddedProbes(t *testing.T) {
	d := newDriver(t)
	padded := 0
	for end := d.now.Add(time.Second); d.now < end; d.now = d.now.Add(time.Millisecond) {
		d.NoteLoss(1000, d.now)
		if d.now >= d.Due() && d.Next(d.now, true).PaddedProbe > 0 {
			padded++
		}
	}
	assert.Equal(t, "the padded probes in a second", padded, 1)
}

// Otherwise the race after a few lost packets would put the calls back on the detour for ever.
func TestADetourThatHasExpiredLeavesNoSpareRelay(t *testing.T) {
	to, relay := member(t, 1, 1), member(t, 2, 1)
	small := Trial{Size: 100, Room: room}
	for lasts, want := range map[time.Duration]swim.ID{time.Second: relay, 2 * time.Minute: {}} {
		now := swim.Instant(time.Second)
		table := NewTable(Config{Clock: func() swim.Instant { return now }, RoundTrip: time.Second / 2, HasSecondWay: true})
		table.NoteAnswer(to, small, Detour, relay, true)
		now = now.Add(lasts)
		held := table.Hold(to)
		held.NoteDatagram(100, now)
		held.tested = now // Any later probe sets this.
		way, spare := table.FirstWay(to, small)
		assert.Equal(t, "the way", way, Datagram)
		assert.Equal(t, "the spare relay", spare, want)
	}
}

func TestADetourOutlastsAnIdleMinuteOnlyIfAProbeHasConfirmedIt(t *testing.T) {
	relay := member(t, 2, 1)
	for name, test := range map[string]struct {
		cut  network
		size int
	}{
		"blocked streams": {network{largestDatagram: room, relay: relay}, 2 * room},
		"a whole cut":     {network{relay: relay}, 100},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t)
			wayAfter := func(idle time.Duration) Way {
				d.now = d.now.Add(idle)
				d.NoteUse(d.now)
				d.NoteCall(d.now)
				return d.Way(test.size <= room)
			}
			trial := Trial{Size: test.size, Room: room}
			d.noteAnswer(trial, Detour, relay, true, d.now)
			assert.Equal(t, "the way long after a trial", wayAfter(2*memory), trial.UsualWay())

			d.noteAnswer(trial, Detour, relay, true, d.now)
			assert.Equal(t, "the way soon after a trial", wayAfter(time.Second), Detour)

			d = newDriver(t)
			d.run(test.cut, test.size, 5*time.Second)
			d.noteAnswer(trial, Detour, relay, true, d.now)
			assert.Equal(t, "the way long after the probes", wayAfter(2*memory), Detour)
		})
	}
}

// The test of a size that such a call causes says nothing about streams.
func TestAnArrivingCallDoesNotRenewAnUnconfirmedDetour(t *testing.T) {
	d := newDriver(t)
	d.noteAnswer(Trial{Size: 2 * room, Room: room}, Detour, member(t, 2, 1), true, d.now)
	d.now = d.now.Add(2 * memory)
	d.NoteUse(d.now)
	d.now = d.Due()
	step := d.Next(d.now, true)
	assert.Equal(t, "the size of the probe", step.PaddedProbe, room)
	d.follow(network{largestDatagram: room, hasStreams: true}, step)

	d.NoteUse(d.now)
	d.NoteCall(d.now)
	assert.Equal(t, "the way of a large call", d.Way(false), Stream)
}

// On a full link, one late handshake and one late probe look like a firewall.
func TestATrialTakesPiecesOnlyAfterItsOwnStreamHasFailed(t *testing.T) {
	cut := network{largestDatagram: room, relay: member(t, 2, 1)}
	large := Trial{Size: 2 * room, Room: room}
	d := newDriver(t)
	firstWay := func() Way {
		way, _ := d.firstWay(large, d.now)
		return way
	}
	d.run(cut, large.Size, 5*time.Second)
	assert.Equal(t, "the way of a line", d.Way(false), Detour)
	assert.Equal(t, "the way of a trial after the probes", firstWay(), Stream)

	d.noteAnswer(large, Datagram, swim.ID{}, true, d.now)
	assert.Equal(t, "the way after its own stream has failed", firstWay(), Datagram)

	d.run(cut, large.Size, 2*memory)
	assert.Equal(t, "the way after more probes", firstWay(), Stream)
}
