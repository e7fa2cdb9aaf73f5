package explain

import (
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func generationAt(n int) uint64 { return uint64(second(n).UnixMilli()) }

func since(n int, m Member) Member {
	m.Since = second(n)
	return m
}

// startedAt returns the history that an agent has after a restart at some second.
func startedAt(t *testing.T, n int, h *History) *History {
	t.Helper()
	h = restarted(t, h)
	h.Note(second(n), record(0, alive, generationAt(n)), 0)
	return h
}

func firstLane(h *History, a *Activity, members ...Member) Lane {
	s := h.Scene(second(200), members)
	s.Activity = a
	return s.Overview(Agent{}).Lanes[0]
}

func TestFailureOfAnEndpointHasAnExactTimeOnlyIfTheAgentSawItBegin(t *testing.T) {
	for _, c := range []struct {
		name, before string
		at           int
		isBound      bool
	}{
		{"the saved tags are outdated", "", 101, true},
		{"the first check is slow", "not checked yet", 130, true},
		{"the agent has watched it", "", 130, false},
	} {
		var a Activity
		a.Note(second(0), offering(2, ""))
		a.Note(second(100), since(100, offering(1, c.before)))
		a.Note(second(c.at), since(100, offering(1, "timeout")))
		l := firstLane(new(History), &a)
		assert.Equal(t, c.name, l.Marks[0].Bounds, Bounds{BeganEarlier: c.isBound})
		assert.Equal(t, c.name, l.Clock, shortClock(second(c.at), c.isBound))
		contains(t, l.Text, "since "+clockOrBound(second(c.at), c.isBound)+" (timeout)")
	}
}

func TestDrainFromBeforeTheStartHasBounds(t *testing.T) {
	for end, want := range map[int]string{101: "an unknown time", 130: "at least 30 s"} {
		var a Activity
		m := since(100, record(1, alive, born))
		m.Drained = drained
		a.Note(second(100), m)
		contains(t, firstLane(new(History), &a).Text, "since "+clock(second(100))+" or earlier.")
		m.Drained = ""
		a.Note(second(end), m)
		contains(t, firstLane(new(History), &a).Text, "or earlier, for "+want)
	}
}

func TestDepartureThatTheAgentHasMissedHasABound(t *testing.T) {
	for _, state := range []string{left, down} {
		m := since(100, record(1, state, born))
		m.BeganEarlier = true
		m.Cause = new(Cause)
		h := new(History)
		h.Note(second(100), m, 0)
		for _, h := range []*History{h, restarted(t, h)} {
			l := firstLane(h, nil, m)
			assert.Equal(t, "the time of the lane", l.Clock, "by "+clock(second(100)))
			assert.Equal(t, "the mark", l.Marks[0].Bounds, Bounds{BeganEarlier: true})
			contains(t, l.Evidence, "or earlier")
			why, _ := h.Scene(second(200), nil).Why("m1")
			assert.Equal(t, "the step is a bound", why.Episodes[0].Steps[0].Earlier, true)
		}

		h.Note(second(101), since(10, record(1, state, born)), 0)
		assert.Equal(t, "the time that another member has told", firstLane(h, nil).Clock, clock(second(10)))
		h = startedAt(t, 150, h)
		h.Note(second(150), since(150, m), 0)
		assert.Equal(t, "the time after a worse bound", firstLane(h, nil).Clock, clock(second(10)))
	}
}

func TestFailuresWithBoundsAreNotCalledSimultaneous(t *testing.T) {
	h := new(History)
	for i := 1; i <= minIncident; i++ {
		m := since(100, record(i, down, born))
		m.BeganEarlier = true
		h.Note(second(100), m, 0)
	}
	o := h.Scene(second(200), cluster(1)).Overview(Agent{})
	contains(t, o.Lanes, "3 members were declared down at "+clock(second(100))+" or earlier")
	contains(t, o.Summary, "or earlier")
}

func TestReturnThatTheAgentHasMissedHasABound(t *testing.T) {
	for _, c := range []struct {
		name       string
		began, end int
		want       string
	}{
		{"it came back while the agent was off", 30, 30, "at most 20 s"},
		{"its clock is behind", 5, 101, "at most 91 s"},
		{"its clock is ahead", 500, 101, "at most 91 s"},
		{"it came back after the agent", 101, 101, "91 s"},
	} {
		h := new(History)
		h.Note(second(10), since(10, record(1, left, born)), 0)
		h = startedAt(t, 100, h)
		back := since(101, record(1, alive, generationAt(c.began)))
		h.Note(second(101), back, 0)
		l := firstLane(restarted(t, h), nil, back)
		assert.Equal(t, c.name, l.Text, fmt.Sprintf("It left the cluster, and was back %s later.", c.want))
		assert.Equal(t, c.name, l.Marks[0].End.Sub(second(c.end)), time.Duration(0))
	}
}

func TestProcessThatCameBackUnseenIsAliveForAtLeastItsTime(t *testing.T) {
	h := new(History)
	h.Note(second(10), record(1, down, born), 0)
	h = startedAt(t, 100, h)
	back := since(100, record(1, alive, born+1))
	h.Note(second(100), back, 0)
	why, _ := h.Scene(second(104), []Member{back}).Why("m1")
	contains(t, why, "is alive, for at least 4 s.", "was back at most 90 s later")
}

func TestRestartThatTheAgentHasMissedHasABound(t *testing.T) {
	// Long after the agent's start, an early generation only means that the member's clock is behind.
	for learnt, want := range map[int]string{101: "by " + clock(second(30)), 150: clock(second(150))} {
		h := startedAt(t, 100, new(History))
		h.Note(second(learnt), record(1, alive, generationAt(30)), born)
		l := firstLane(h, nil)
		assert.Equal(t, "the time", l.Clock, want)
		assert.Equal(t, "the cause", l.Cause, "it took a new generation")
	}
}
