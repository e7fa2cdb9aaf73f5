package pinger

import (
	"iter"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/catalog"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

const timeout = 50 * time.Millisecond

// A rig is the directory and the network of a table. All its members offer web, and answer after a
// millisecond.
type rig struct {
	t     *testing.T
	table *Table
	now   swim.Instant

	members          []swim.Addr
	statuses         map[swim.Addr]Status
	ignoresPackets   map[swim.Addr]bool
	ignoresStreams   map[swim.Addr]bool
	isBusy, isScarce bool

	sent, inFlight []Ping
	hasChanged     bool
	evidence       *catalog.Evidence
}

func newRig(t *testing.T, size int) *rig {
	r := &rig{t: t, now: loop.ClockStart, statuses: map[swim.Addr]Status{}, ignoresPackets: map[swim.Addr]bool{}, ignoresStreams: map[swim.Addr]bool{}}
	for i := range size {
		id, err := swim.NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946), 1)
		assert.Must(t, err)
		r.members = append(r.members, id.Addr())
		r.statuses[id.Addr()] = Alive
	}
	r.table = NewTable(r, r, time.Second, func() { r.hasChanged = true })
	r.evidence = r.table.Evidence()
	return r
}

func (r *rig) Status(at swim.Addr) Status           { return r.statuses[at] }
func (r *rig) Services(swim.Addr) iter.Seq[string]  { return slices.Values([]string{"web"}) }
func (r *rig) Witnesses(string) iter.Seq[swim.Addr] { return r.Peers() }
func (r *rig) NumPeers() int                        { return len(slices.Collect(r.Peers())) }
func (r *rig) Log(swim.Addr, bool)                  {}
func (r *rig) IsBusy() bool                         { return r.isBusy }
func (r *rig) AreConnectionsScarce() bool           { return r.isScarce }

func (r *rig) Peers() iter.Seq[swim.Addr] {
	return slices.Values(slices.DeleteFunc(slices.Clone(r.members), func(at swim.Addr) bool { return r.statuses[at] == Absent || r.statuses[at] == Down }))
}

func (r *rig) Send(p Ping) time.Duration {
	r.sent = append(r.sent, p)
	r.inFlight = append(r.inFlight, p)
	return timeout
}

// pass lets time pass. It checks the invariants, and that every change of the evidence is
// announced.
func (r *rig) pass(d time.Duration) {
	r.t.Helper()
	for end := r.now.Add(d); r.now < end; {
		r.table.Run(r.now)
		assert.Must(r.t, r.table.Check())
		if r.table.Due() <= r.now {
			r.t.Fatal("the table is still due after it has run")
		}
		if e := r.table.Evidence(); e != r.evidence && !r.hasChanged {
			r.t.Fatal("the evidence has changed without notice")
		}
		r.evidence = r.table.Evidence()
		r.hasChanged = false
		if len(r.inFlight) == 0 {
			r.now = min(end, r.table.Due())
			continue
		}
		r.now = r.now.Add(time.Millisecond)
		for _, p := range r.inFlight {
			if !r.ignoresPackets[p.To] {
				r.table.Answered(p.To, p.Time, r.now, false)
			} else if p.UsesStream() && !r.ignoresStreams[p.To] {
				r.table.Answered(p.To, p.Time, r.now, true)
			}
		}
		r.inFlight = nil
	}
}

func (r *rig) setSilent(isSilent bool, members ...swim.Addr) {
	for _, at := range members {
		r.ignoresPackets[at] = isSilent
		r.ignoresStreams[at] = isSilent
	}
}

// fail makes the first members silent, and gives the table a hint about one.
func (r *rig) fail(count int) {
	r.setSilent(true, r.members[:count]...)
	r.table.Hint(r.members[0], r.now)
}

func (r *rig) setStatus(status Status, members ...swim.Addr) {
	for _, at := range members {
		r.statuses[at] = status
	}
	r.table.MembersChanged(r.now)
}

func (r *rig) finding(i int) catalog.Finding {
	return r.table.Evidence().Findings[r.members[i].AddrPort()]
}

func (r *rig) pingsTo(i int) []Ping {
	return slices.DeleteFunc(slices.Clone(r.sent), func(p Ping) bool { return p.To != r.members[i] })
}

func (r *rig) wantIdle() {
	r.t.Helper()
	if r.table.Due() != loop.Never || len(r.table.targets) > 0 || r.table.Evidence() != catalog.NoEvidence {
		r.t.Errorf("the table has %d targets, and the evidence %+v", len(r.table.targets), r.table.Evidence())
	}
}

func TestP1HintsAboutAHealthyMemberCostOnePing(t *testing.T) {
	r := newRig(t, 9)
	r.table.Hint(r.members[0], r.now)
	r.table.Hint(r.members[0], r.now)
	r.pass(time.Minute)
	assert.Equal(t, "pings", r.sent, []Ping{{To: r.members[0], Time: loop.ClockStart, Try: 1}})
	r.wantIdle()
}

func TestP2FirstMemberIsSilentAfterEightMissesAndOthersAfterFive(t *testing.T) {
	r := newRig(t, 9)
	r.fail(1)
	r.pass(time.Second)
	assert.Equal(t, "the time until the first is silent", r.finding(0).Silent.Sub(loop.ClockStart), 8*timeout)
	for i, p := range r.pingsTo(0) {
		assert.Equal(t, "the ping uses a stream", p.UsesStream(), i == 2)
	}
	began := r.now
	r.setSilent(true, r.members[1])
	r.table.Hint(r.members[1], r.now)
	r.pass(time.Second)
	assert.Equal(t, "the time until the second is silent", r.finding(1).Silent.Sub(began), 5*timeout)
}

func TestP2AnswerOverAStreamIsEnough(t *testing.T) {
	r := newRig(t, 9)
	r.ignoresPackets[r.members[0]] = true
	r.table.Hint(r.members[0], r.now)
	r.pass(time.Minute)
	assert.Equal(t, "pings", len(r.sent), 3)
	r.wantIdle()
}

func TestP2PauseOfTheNodeIsOneMiss(t *testing.T) {
	r := newRig(t, 9)
	r.fail(1)
	r.pass(time.Millisecond)
	r.now = r.now.Add(time.Hour)
	r.pass(time.Millisecond)
	assert.Equal(t, "evidence", r.table.Evidence(), catalog.NoEvidence)
}

func TestP2AnswerToAPingThatWasNotSentIsIgnored(t *testing.T) {
	r := newRig(t, 9)
	r.fail(1)
	r.pass(time.Second)
	for _, sent := range []swim.Instant{0, -1, r.now.Add(time.Second)} {
		assert.Equal(t, "the answer counts", r.table.Answered(r.members[0], sent, r.now, true), false)
	}
}

func TestE4SuspectSeemsReachableUntilItMissesTwoPings(t *testing.T) {
	r := newRig(t, 9)
	r.setStatus(Suspect, r.members[0])
	r.table.Hint(r.members[0], r.now)
	r.pass(time.Minute)
	assert.Equal(t, "the pings of a suspect that answers", len(r.sent), 1)
	r.fail(1)
	r.pass(2 * timeout)
	assert.Equal(t, "it seems reachable after one miss", r.finding(0).SeemsReachable, true)
	r.pass(time.Millisecond)
	assert.Equal(t, "it seems reachable after two", r.finding(0).SeemsReachable, false)
}

func TestP3AndP4OneSilentMemberHasAWitnessAndFourOthersPinged(t *testing.T) {
	r := newRig(t, 100)
	r.fail(1)
	r.pass(time.Minute)
	others := slices.DeleteFunc(slices.Clone(r.sent), func(p Ping) bool { return p.To == r.members[0] })
	assert.Equal(t, "pings to others", len(others), 1+fanout)
	for _, p := range others {
		assert.Equal(t, "the ping names the silent member", p.Silent, r.members[0])
	}
	assert.Equal(t, "the latest answer", r.table.Evidence().Answered, r.finding(0).Silent)
}

func TestP3WitnessThatLeavesIsReplaced(t *testing.T) {
	r := newRig(t, 100)
	r.fail(1)
	r.pass(time.Second)
	for _, p := range r.sent {
		if p.To != r.members[0] {
			r.setStatus(Absent, p.To)
		}
	}
	left := r.now
	r.pass(10 * time.Millisecond)
	assert.Equal(t, "the latest answer", r.table.Evidence().Answered, left)
}

func TestP3AnswerCountsAtOnceAndOutlastsItsWitness(t *testing.T) {
	r := newRig(t, 100)
	r.fail(1)
	for r.table.Evidence().Answered == 0 {
		r.pass(time.Millisecond)
	}
	r.pass(time.Millisecond)
	r.setSilent(true, r.members...)
	for _, p := range r.sent {
		if p.To != r.members[0] {
			r.setStatus(Absent, p.To)
		}
	}
	r.pass(10 * time.Millisecond)
	assert.Equal(t, "the latest answer for the service", r.table.Evidence().Witnessed["web"], r.finding(0).Silent)
}

func TestP4ScarceConnectionsEndTheSampleOnceFourHaveAnswered(t *testing.T) {
	r := newRig(t, 200)
	r.isScarce = true
	for failed, i := 0, 0; failed < 10; i++ {
		if r.table.Has(r.members[i]) {
			continue // If one of the four that have answered failed, the sample would rightly go on.
		}
		r.setSilent(true, r.members[i])
		r.table.Hint(r.members[i], r.now)
		r.pass(2 * time.Second)
		failed++
	}
	assert.AtMost(t, "members that were pinged", len(r.table.targets), 10+1+fanout)
}

func TestP5BurstIsLimitedAndABusyNodeSendsLess(t *testing.T) {
	for isBusy, room := range map[bool]int{false: maxOpen, true: maxOpenWhileBusy} {
		r := newRig(t, 150)
		r.isBusy = isBusy
		r.fail(150)
		r.pass(2 * time.Second)
		// Each member gets one more ping when it becomes silent.
		most := room*int(2*time.Second/timeout)*(silentMisses+1)/silentMisses + room
		assert.AtMost(t, "the pings in two seconds", len(r.sent), most)
		r.pass(15 * time.Second)
		assert.Equal(t, "silent members", r.table.silent, 150)
		r.pass(time.Minute)
		r.sent = nil
		r.pass(100 * time.Second)
		assert.AtMost(t, "the pings in a second from then on", len(r.sent)/100, silentRate+1)
	}
}

func TestP6SilenceEndsWithThreeAnswersInARow(t *testing.T) {
	r := newRig(t, 9)
	r.fail(1)
	r.pass(time.Second)
	for range 5 { // Every second ping is lost.
		r.table.Answered(r.members[0], r.pingsTo(0)[len(r.pingsTo(0))-1].Time, r.now, false)
		r.pass(timeout + 10*time.Millisecond)
		assert.Equal(t, "it is silent", r.finding(0).Silent != 0, true)
	}
	r.setSilent(false, r.members[0])
	r.pass(3 * time.Second)
	r.wantIdle()
}

func TestP7FirstMemberThatReturnsIsNoWitnessAtOnce(t *testing.T) {
	for status, delay := range map[Status]time.Duration{Alive: time.Second, Down: rejoinPeriods * time.Second} {
		r := newRig(t, 4)
		r.fail(4)
		r.pass(5 * time.Second)
		r.setStatus(status, r.members...)
		r.pass(5 * time.Second)
		r.setSilent(false, r.members[0])
		r.setStatus(Alive, r.members[0], r.members[1], r.members[2])
		for r.finding(0).Silent != 0 {
			r.pass(time.Millisecond)
		}
		r.pass(delay - 10*time.Millisecond)
		assert.Equal(t, "its answer before the delay", r.finding(0).Answered, 0)
		r.pass(20 * time.Millisecond)
		assert.Equal(t, "it is a witness afterwards", r.finding(0).Answered > r.finding(1).Silent, true)
	}
}

func TestP8NodeIsCutOffWhileHalfAreSilent(t *testing.T) {
	r := newRig(t, 9) // The node is the tenth member.
	isCutOff := func() bool { return !r.table.Evidence().CutOff.IsZero() }
	for i := range 5 {
		assert.Equal(t, "it is cut off before half are silent", isCutOff(), false)
		r.setStatus(Down, r.members[i])
		r.table.Hint(r.members[i], r.now)
		r.pass(10 * time.Second)
	}
	r.pass(time.Hour)
	assert.Equal(t, "it is cut off an hour later", isCutOff(), true)
	r.setStatus(Alive, r.members[0])
	r.pass(memory - 2*time.Second)
	assert.Equal(t, "it is cut off while the others may return", isCutOff(), true)
	r.pass(5 * time.Second)
	r.wantIdle()
}

func TestP8MemberThatIsDownCountsForAMinute(t *testing.T) {
	r := newRig(t, 9)
	for _, at := range r.members[:6] {
		r.setStatus(Down, at)
		r.table.Hint(at, r.now)
		r.pass(memory + 2*time.Second)
		r.wantIdle()
	}
	assert.Equal(t, "pings", len(r.sent), 0)
}

func TestTableRecoversFromRandomFaults(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := newRig(t, 1+random.IntN(40))
		for range 200 {
			at := r.members[random.IntN(len(r.members))]
			switch random.IntN(6) {
			case 0:
				r.setStatus(Status(random.IntN(4)), at)
			case 1:
				r.setSilent(random.IntN(3) > 0, at)
			case 2:
				r.table.SetReachedByOthers(at, random.IntN(2) == 0)
			case 3:
				r.isBusy = random.IntN(4) == 0
				r.isScarce = random.IntN(4) == 0
			default:
				r.table.Hint(at, r.now)
			}
			r.pass(time.Duration(1+random.IntN(300)) * time.Millisecond)
		}
		r.setSilent(false, r.members...)
		r.setStatus(Alive, r.members...)
		r.pass(20 * time.Second)
		r.wantIdle()
	}
}

func TestP4SampleHasSuspectsButNoMemberThatIsGone(t *testing.T) {
	r := newRig(t, 4)
	r.setStatus(Absent, r.members[0])
	r.setStatus(Down, r.members[1])
	r.setStatus(Suspect, r.members[2])
	r.table.sample = sample{wanted: fanout, rest: r.members} // The order was drawn before these changes.
	at, _ := r.table.takeFromSample(r.now)
	assert.Equal(t, "the first member of the sample", at, r.members[2])
}

func TestP3WitnessIsTheMemberThatHasAnsweredLast(t *testing.T) {
	r := newRig(t, 9)
	r.setStatus(Suspect, r.members[0]) // A suspect keeps the table from being cleared.
	for _, i := range []int{0, 2, 1, 3, 2} {
		r.table.Hint(r.members[i], r.now)
		r.pass(time.Second)
	}
	at, _, _ := r.table.bestWitness("web")
	assert.Equal(t, "the witness", at, r.members[2])
}

func TestP7MemberThatHasMissedTwoPingsIsNoWitnessAtOnce(t *testing.T) {
	r := newRig(t, 9)
	r.setStatus(Suspect, r.members[0])
	r.fail(1)
	r.pass(3 * timeout)
	r.setSilent(false, r.members[0])
	r.pass(time.Second)
	assert.Equal(t, "its answer before a period has passed", r.finding(0).Answered, 0)
	r.pass(timeout)
	assert.Equal(t, "it is a witness afterwards", r.finding(0).Answered != 0, true)
}

func TestEvidenceIsNotGatheredAgainWhileNothingChanges(t *testing.T) {
	r := newRig(t, 9)
	r.fail(1)
	r.pass(10 * time.Second)
	before := r.table.Evidence()
	r.pass(10 * time.Second)
	assert.Equal(t, "the evidence is the same pointer", r.table.Evidence() == before, true)
}
