package explain

import (
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func second(n int) time.Time { return noon.Add(time.Duration(n) * time.Second) }

func offering(i int, failure string) Member {
	m := record(i, alive, born)
	m.Services = []Offer{{Name: "shop", Addr: m.Addr, Unusable: failure, Fails: failure != "" && failure != "not checked yet"}}
	return m
}

func timelineOf(h *History, a *Activity, leases *Leases) (rows []string) {
	s := h.Scene(second(60), cluster(4))
	s.Activity = a
	for _, l := range s.Overview(Agent{Leases: leases}).Lanes {
		rows = append(rows, fmt.Sprintf("%s %s: %s (%s), %d marks", l.Kind, l.Name, l.Word, l.Cause, len(l.Marks)))
	}
	return rows
}

func TestOneTimelineHasMembersServicesDrainsAndLeases(t *testing.T) {
	var h History
	var a Activity
	a.Note(second(0), offering(1, "not checked yet"))
	a.Note(second(1), offering(1, ""))
	a.Note(second(1), offering(2, ""))
	assert.Equal(t, "a start", len(timelineOf(&h, &a, nil)), 0)

	a.Note(second(2), offering(1, "timeout"))
	a.Note(second(3), offering(1, "status 500"))
	assert.Equal(t, "one failure", timelineOf(&h, &a, nil), []string{"service shop: failing (m1: status 500), 1 marks"})

	resting := offering(2, "drained: new kernel")
	resting.Drained = "drained: new kernel"
	a.Note(second(4), resting)
	h.Note(second(5), record(3, down, born), 0)
	leases := &Leases{Tenures: []Tenure{
		{Lease: "old", Member: "m1", From: second(0), BeganEarlier: true},
		{Lease: "job", Member: "m3", From: second(0), Until: second(9), Expired: true},
		{Lease: "job", Member: "m1", From: second(10)},
	}}
	assert.Equal(t, "all kinds", timelineOf(&h, &a, leases), []string{
		"lease job: taken over (by m1, after m3 let it expire), 2 marks", "member m3: down (it did not answer), 1 marks",
		"service shop: outage (no usable endpoint), 2 marks", "drain m2: drained (new kernel), 1 marks",
	})

	a.Note(second(20), offering(2, ""))
	a.Note(second(21), Member{Addr: "a1"})
	assert.Equal(t, "afterwards", timelineOf(new(History), &a, nil), []string{
		"service shop: withdrawn (m1: status 500), 2 marks", "drain m2: was drained (new kernel), 1 marks",
	})
	a.Note(second(22), Member{Addr: "a2"})
	assert.Equal(t, "a service that is gone", timelineOf(new(History), &a, nil)[0], "service shop: not served (m1: status 500), 2 marks")
	assert.Equal(t, "what is kept of forgotten members", len(a.members)+len(a.services), 0)
}

func TestAFlappingEndpointDoesNotDisplaceALastingDrain(t *testing.T) {
	var a Activity
	a.Note(noon, Member{Addr: "a3", Drained: "drained"})
	for i := range 4 * maxPeriods {
		a.Note(second(1), offering(1, []string{"timeout", ""}[i%2]))
	}
	assert.Equal(t, "periods", len(a.periods), maxPeriods)
	assert.Equal(t, "lanes", timelineOf(new(History), &a, nil), []string{
		"service shop: recovered (m1: timeout), 64 marks", "drain m3: drained (no reason was given), 1 marks",
	})
}

func TestRemovalEndsTheMarkOfAFailure(t *testing.T) {
	h, removed := new(History), record(1, left, born)
	h.Note(noon, record(1, down, born), 0)
	h.Note(noon.Add(time.Minute), removed, 0)
	lasted := func(members ...Member) time.Duration {
		mark := h.Scene(noon.Add(time.Hour), append(cluster(1), members...)).Overview(Agent{}).Lanes[0].Marks[0]
		return mark.End.Sub(mark.Down)
	}
	assert.Equal(t, "after the removal", lasted(removed), time.Minute)

	h = restarted(t, h)
	assert.Equal(t, "after a restart of this agent", lasted(), time.Minute)
	h.Note(noon.Add(2*time.Minute), removed, 0)
	assert.Equal(t, "after the same news again", lasted(removed), time.Minute)

	back := record(1, alive, 2*born)
	h.Note(noon.Add(3*time.Minute), back, 0)
	assert.Equal(t, "after its return", lasted(back), time.Minute)
}

func TestVerdictOnARemovedMemberIsJudgedWhenItReturns(t *testing.T) {
	for next, want := range map[uint64]string{born + 1: "It was paused or cut off", born + 5000: "Rightly declared down"} {
		h := new(History)
		h.Note(noon, record(1, down, born), 0)
		h.Note(noon.Add(time.Minute), record(1, left, born), 0)
		h.Note(noon.Add(2*time.Minute), record(1, alive, next), 0)
		why, _ := h.Scene(noon.Add(time.Hour), nil).Why("m1")
		contains(t, why.Episodes[0].Text, want, "it was removed")
	}
}

func TestRemovalDoesNotHideTheCrashesOfAnIncident(t *testing.T) {
	h, members := new(History), cluster(1)
	for i := 1; i <= 10; i++ {
		crashed := record(i, down, born)
		crashed.Cause.Proof = "refused"
		h.Note(noon, crashed, 0)
		h.Note(noon.Add(time.Minute), record(i, left, born), 0)
		members = append(members, record(i, left, born))
	}
	contains(t, h.Scene(noon.Add(time.Hour), members).Overview(Agent{}).Lanes, "Crashes: 10 of the processes had ended")
}

func TestLaterRemovalDoesNotLengthenTheMarkOfAMove(t *testing.T) {
	back := noon.Add(time.Minute)
	removed := record(1, left, born)
	successor := record(2, alive, uint64(back.UnixMilli()))
	successor.Name = removed.Name
	h := new(History)
	h.Note(noon, record(1, down, born), 0)
	h.Note(noon.Add(30*time.Minute), removed, 0)

	scene := h.Scene(noon.Add(time.Hour), append(cluster(1), removed, successor))
	mark := scene.Overview(Agent{}).Lanes[0].Marks[0]
	assert.Equal(t, "the length of the mark", mark.End.Sub(mark.Down), time.Minute)
}

// The files of release 0.6 lack the time of a removal.
func TestMarkWithoutTheTimeOfItsRemoval(t *testing.T) {
	scene := new(History).Scene(noon.Add(time.Hour), cluster(1))
	episode := Episode{From: noon, Down: noon.Add(time.Second), Left: true}
	assert.Equal(t, "the end while the member is away", scene.endAt("a1", episode), episode.Down)

	episode.End = noon.Add(time.Minute)
	assert.Equal(t, "the end after its return", scene.endAt("a1", episode), episode.End)
}

func TestFailingEndpointHasRecoveredOnlyIfItIsUsable(t *testing.T) {
	killed := offering(1, "")
	killed.State = down
	killed.Services[0].Unusable = down
	killed.Services[0].Down = true
	for want, next := range map[string]Member{
		"recovered":  offering(1, ""),
		"down":       killed,
		"withdrawn":  record(1, left, born),
		"not usable": offering(1, "not checked yet"),
	} {
		var a Activity
		a.Note(second(0), offering(2, ""))
		a.Note(second(1), offering(1, "timeout"))
		a.Note(second(2), next)
		assert.Equal(t, "the lane", timelineOf(new(History), &a, nil), []string{"service shop: " + want + " (m1: timeout), 1 marks"})
	}

	var a Activity
	a.Note(second(0), offering(3, ""))
	a.Note(second(1), offering(1, "timeout"))
	a.Note(second(2), killed)
	a.Note(second(3), offering(2, "status 500"))
	a.Note(second(4), offering(2, ""))
	assert.Equal(t, "after another has recovered", timelineOf(new(History), &a, nil), []string{"service shop: down (m1: timeout), 2 marks"})
	a.Note(second(5), offering(1, ""))
	assert.Equal(t, "after its return", timelineOf(new(History), &a, nil), []string{"service shop: recovered (m2: status 500), 2 marks"})
}

func TestFailureFromBeforeTheStartKeepsItsTime(t *testing.T) {
	late := record(1, down, born)
	late.Since = second(100)
	late.BeganEarlier = true
	h := new(History)
	h.Note(second(100), late, 0)
	why, _ := h.Scene(second(104), []Member{late}).Why("m1")
	contains(t, why.Text, "is down, for at least 4 s.")

	told := record(1, down, born)
	told.Since = second(10)
	told.Cause.Proof = "refused"
	for _, h := range []*History{h, new(History)} {
		h.Note(second(101), told, 0)
		why, _ = h.Scene(second(104), []Member{told}).Why("m1")
		contains(t, why.Text, "is down, for 94 s.")
		assert.Equal(t, "the verdict", why.Episodes[0].Down, second(10))
		assert.Equal(t, "the proof", why.Episodes[0].Proof, "refused")
	}

	why, _ = restarted(t, h).Scene(second(104), []Member{late}).Why("m1")
	contains(t, why.Text, "is down, for at least 94 s.")
}

func TestMemberThatRanBeforeThisAgentIsAliveForAtLeastItsTime(t *testing.T) {
	for started, want := range map[int]string{0: "is alive, for at least 4 s.", 99: "is alive, for 4 s."} {
		m := record(1, alive, uint64(second(started).UnixMilli()))
		m.Since = second(100)
		why, _ := new(History).Scene(second(104), []Member{m}).Why("m1")
		contains(t, why.Text, want)
	}
}
