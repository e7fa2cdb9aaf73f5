package swim

import (
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// A lateRuntime delays each timer event by what a function says.
type lateRuntime struct {
	*Outbox[who]
	lateness func(kind TimerKind, due Instant) time.Duration
}

func (r lateRuntime) SubmitAfter(event Timer[who], after time.Duration) {
	r.Outbox.SubmitAfter(event, after+r.lateness(event.Kind, r.Now().Add(after)))
}

// lateCluster returns a calm cluster whose timer events have been late for some minutes.
func lateCluster(t *testing.T, lateness func(TimerKind, Instant) time.Duration, members ...string) *cluster {
	t.Helper()
	c := newCluster(t, LAN(len(members)), members...)
	for _, n := range c.nodes {
		n.rt = n.guard.Watch(lateRuntime{n.out, lateness})
	}
	c.form()
	c.run(5 * time.Minute)
	for _, n := range c.nodes {
		if n.events = nil; n.core.NumActive() != len(members)-1 {
			t.Fatalf("%s knows %s", n.name, c.view(n.name))
		}
	}
	return c
}

func steadily(late time.Duration) func(TimerKind, Instant) time.Duration {
	return func(TimerKind, Instant) time.Duration { return late }
}

// Rules 3.9 and 4.15.
func TestDeathIsFoundWhicheverEventsAreLate(t *testing.T) {
	long.Only(t)
	drivers := map[string]func(TimerKind, Instant) time.Duration{
		"all by a little": steadily(260 * time.Millisecond),
		"all by a lot":    steadily(20 * time.Second),
		"once a period":   func(_ TimerKind, due Instant) time.Duration { return time.Second - time.Duration(due)%time.Second },
		"every third second": func(_ TimerKind, due Instant) time.Duration {
			return max(0, 1500*time.Millisecond-time.Duration(due)%(3*time.Second))
		},
	}
	for kind := range TimerKind(numTimerKinds) {
		for _, late := range []time.Duration{600 * time.Millisecond, 5 * time.Second} {
			drivers[kind.String()+" by "+late.String()] = func(k TimerKind, _ Instant) time.Duration {
				if k == kind {
					return late
				}
				return 0
			}
		}
	}
	for name, lateness := range drivers {
		for _, members := range [][]string{{"z", "a"}, {"z", "a", "b", "c", "d"}} {
			t.Run(name+"/"+strings.Join(members, ""), func(t *testing.T) {
				c := lateCluster(t, lateness, members...)
				c.crash("z")
				c.run(8 * time.Minute)
				for _, survivor := range members[1:] {
					if got := strings.TrimSuffix(c.happened(survivor), ", idle"); got != "down z" {
						t.Errorf("%s was told %q", survivor, got)
					}
				}
			})
		}
	}
}

// Rules 4.12 and 4.15.
func TestLongPauseOfALateDriverAccusesNobody(t *testing.T) {
	for offset := time.Duration(0); offset < 3*time.Second; offset += 250 * time.Millisecond {
		c := lateCluster(t, steadily(2*time.Second), "a", "b", "c", "d")
		c.lost = func(from, _ string) bool { return from == "a" } // so the probe before the pause is not answered
		c.run(offset)
		before := c.core("a").Stats()
		c.pause("a")
		c.run(time.Minute)
		c.node("a").mailbox, c.lost = nil, nil
		c.resume("a")
		c.run(time.Minute)
		after := c.core("a").Stats()
		if after.Pauses != before.Pauses+1 || after.ProbesFailed != before.ProbesFailed || strings.Contains(c.happened("a"), "down") {
			t.Errorf("after %v: %d pauses and %d failed probes, and a knows %s",
				offset, after.Pauses-before.Pauses, after.ProbesFailed-before.ProbesFailed, c.view("a"))
		}
	}
}

// Rule 4.15.
func TestLimitOfLatenessFollowsTheDriver(t *testing.T) {
	late := 3 * time.Second
	c := lateCluster(t, func(TimerKind, Instant) time.Duration { return late }, "a", "b", "c")
	for _, step := range []struct{ late, want time.Duration }{
		{3 * time.Second, 4 * time.Second}, {time.Second, time.Second}, {0, 250 * time.Millisecond},
	} {
		late = step.late
		c.run(time.Minute)
		if got := c.core("a").health.stallLimit(); got != step.want {
			t.Errorf("with events that are %v late the limit is %v, want %v", late, got, step.want)
		}
	}
}

// Rules 4.12 and 4.15.
func TestOccasionalPausesAreAllNoticedAndDoNotHideADeath(t *testing.T) {
	c := lateCluster(t, steadily(0), "a", "b")
	const pauses = 8
	for i := range 2 * pauses {
		if i == pauses {
			if got := c.core("a").Stats().Pauses; got != pauses || c.core("a").health.slack() != 0 {
				t.Errorf("%d pauses were noticed, and the limit is %v", got, c.core("a").health.stallLimit())
			}
			c.crash("b")
		}
		c.pause("a")
		c.run(2 * time.Second)
		c.resume("a")
		c.run(20 * time.Second)
	}
	if m, _ := c.core("a").Member("b"); m.Active() {
		t.Errorf("the last survivor holds %v", m)
	}
}

// Rules 4.15 and 11.5: behind a firewall that refuses all connections, a test that ended with its
// last dial would take the result for the death of a member that it has only guessed at.
func TestLateTestOfAPortWaitsForItsLastResult(t *testing.T) {
	c, ring := newHolder(t, Config{})
	c.HandleStream(ring[0], StreamBroken, c.out)
	c.HandleDial(ring[0], DialClosed, c.out)
	c.now = c.now.Add(3 * time.Second)
	c.run(time.Millisecond)
	c.HandleDial(ring[1], DialRefused, c.out)
	c.wantMember(ring[1].name, ring[1].name+" alive 0")
}

// Rules 4.15 and 11.2: a test that took one step with each late event would go on dialling long
// after its stream broke.
func TestLateTestOfAPortSkipsTheDialsThatItHasMissed(t *testing.T) {
	c, ring := newHolder(t, Config{})
	c.HandleStream(ring[0], StreamBroken, c.out)
	c.now = c.now.Add(3 * time.Second)
	c.out.Reset()
	c.begin(c.out)
	for range 4 {
		c.holds.handleTimer()
	}
	c.end()
	if len(c.out.Dials) != 1 {
		t.Errorf("it dialled %v, want one dial in place of the three that are overdue", c.out.Dials)
	}
}

// Rule 4.15: without their pauses, 400 members that joined at once on two cores needed three times
// as long.
func TestOnlyTheFirstPausesOfABusyMemberLeaveTheLimitAsItIs(t *testing.T) {
	const stall = time.Second / 4
	var l lateness
	now := Instant(time.Hour)
	pause := func(packets int) time.Duration {
		for range packets {
			l.notePacket(now, time.Second)
		}
		began := now
		now = now.Add(1100 * time.Millisecond)
		l.notePause(began, now, time.Second)
		return l.limit(stall)
	}
	pause(busyPackets - 1)
	if got := pause(busyPackets - 1); got != 2*stall {
		t.Errorf("a member that is not busy has the limit %v after two pauses", got)
	}
	for i := range maxExcused {
		if got := pause(busyPackets); got != stall {
			t.Fatalf("a busy member has the limit %v after %d pauses", got, i+1)
		}
	}
	for _, want := range []time.Duration{2 * stall, 4 * stall} {
		if got := pause(busyPackets); got != want {
			t.Errorf("a member that stays busy has the limit %v, want %v", got, want)
		}
	}
	now = now.Add(time.Minute)
	if got := pause(busyPackets); got != 4*stall {
		t.Errorf("the next burst has changed the limit to %v, although the events are still late", got)
	}
	for range 2 * latenessWindow {
		l.notePeriod(stall)
	}
	pause(busyPackets)
	if got := pause(busyPackets); got != stall {
		t.Errorf("a burst after a punctual time has raised the limit to %v", got)
	}
}
