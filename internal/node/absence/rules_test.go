package absence

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
)

// These are the arguments of Checker.Restored.
const afterLeaving, afterACrash = true, false

func ping(from swim.ID) link.Packet {
	return link.ReadPacket(parttest.Packet(swim.MessagePing, from, parttest.Me))
}

// Rules A1 and A2.
func TestSuspensionIsNoticedByEitherClock(t *testing.T) {
	for name, c := range map[string]struct {
		paused, stepped time.Duration
		state           string
		isDeaf          bool
	}{
		"a short pause":      {paused: 50 * time.Second, state: "a:alive"},
		"a long pause":       {paused: 2 * time.Minute, state: "a:doubted", isDeaf: true},
		"a sleeping machine": {stepped: 2 * time.Minute, state: "a:doubted"},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, "a", func(r *rig) {
				r.freeze(c.paused)
				r.wallAhead = c.stepped
				r.Wake()
				r.want(c.state)
				assert.Equal(t, "a packet is dropped", !r.Admit(ping(r.ids['a'])), c.isDeaf)
				r.run(300 * time.Millisecond)
				assert.Equal(t, "a later packet is admitted", r.Admit(ping(r.ids['a'])), true)
			})
		})
	}
}

// Rule A3.
func TestNodeCallsThreeMembersAtATimeForFiveSeconds(t *testing.T) {
	withRig(t, "abcdef", func(r *rig) {
		r.Restored(afterLeaving)
		r.run(100 * time.Millisecond)
		assert.Equal(t, "the lookups of the seeds", r.seedCalls, 1)
		assert.Equal(t, "the first calls", len(parttest.TakeReceivers(r.loop)), 3)
		r.run(time.Minute)
		assert.Equal(t, "the later calls", len(parttest.TakeReceivers(r.loop)), 27)
	})
}

// Rule A3.
func TestListThatConfirmsEverybodyEndsTheInquiry(t *testing.T) {
	for _, hasLeft := range []bool{afterLeaving, afterACrash} {
		withRig(t, "abc", func(r *rig) {
			r.Restored(hasLeft)
			r.hear("abc")
			r.run(100 * time.Millisecond)
			assert.Equal(t, "the witnesses that were asked", r.asked, "")
			r.want("a:alive b:alive c:alive")
			r.wantOver(true)
			r.wantPending(false)
		})
	}
}

// Rule A4.
func TestWitnessDecidesTheFateOfEachMember(t *testing.T) {
	withRig(t, "abcdef", func(r *rig) {
		r.fates['a'] = map[rune]fate{'b': fateActive, 'c': fateLeft, 'd': fateDown, 'e': fateUnknown, 'f': fateDoubted}
		r.Restored(afterLeaving)
		r.hear("a")
		r.run(300 * time.Millisecond)
		r.want("b:alive c:left d:down e:doubted f:doubted") // The witness may have founded a cluster of its own.
		r.run(300 * time.Millisecond)
		r.want("e:forgotten f:doubted")
		r.wantPending(false)
		r.wantOver(false)

		r.fates['a']['f'] = fateActive
		r.run(2 * time.Second)
		r.want("f:alive")
		r.wantOver(true)
	})
}

// Rule A4.
func TestNextWitnessIsAskedIfOneIsSilentOrCannotTell(t *testing.T) {
	withRig(t, "abcd", func(r *rig) {
		r.fates['b'] = map[rune]fate{'d': fateDoubted}
		r.fates['c'] = map[rune]fate{'d': fateDown}
		r.Restored(afterLeaving)
		r.hear("abc")
		r.run(time.Second)
		assert.Equal(t, "the witnesses that were asked", r.asked, "abc")
		r.want("d:down")
		r.wantOver(true)
	})
}

// Rule A4.
func TestAfterACrashOnlyAnElderKnowsThatAMemberHasLeft(t *testing.T) {
	for elders, want := range map[string]string{"": "d:down", "c": "d:forgotten"} {
		withRig(t, "abcd", func(r *rig) {
			for _, witness := range "abc" {
				r.fates[witness] = map[rune]fate{'d': fateUnknown}
			}
			r.Restored(afterACrash)
			r.restart("ab")
			r.hear(elders)
			if elders == "" {
				r.restart("c")
			}
			r.run(time.Second)
			assert.Equal(t, "the first witness", r.asked, max(elders, "a"))
			r.want(want)
			r.wantOver(true)
		})
	}
}

// Rule A4.
func TestMachinesThatStayOffAfterAPowerCutAreDismissed(t *testing.T) {
	for name, fates := range map[string]map[rune]fate{"the witness cannot tell": {'c': fateDoubted}, "it is silent": nil} {
		t.Run(name, func(t *testing.T) {
			withRig(t, "abc", func(r *rig) {
				if fates != nil {
					r.fates['a'] = fates
				}
				r.hasList = false
				r.Restored(afterACrash)
				r.restart("ab")
				r.run(3 * time.Second)
				r.want("c:doubted")
				r.wantPending(true)

				r.hasList = true
				r.run(200 * time.Millisecond)
				r.want("c:down")
				assert.Equal(t, "the verdict is hearsay", r.disowned[r.ids['c']], true)
				r.wantOver(true)
			})
		})
	}
}

// Rule A4.
func TestHalfOfTheMembersAreNotDismissedOnTheWordOfANewcomer(t *testing.T) {
	withRig(t, "abc", func(r *rig) {
		r.fates['a'] = map[rune]fate{'b': fateDown, 'c': fateDown}
		r.Restored(afterACrash)
		r.restart("a")
		r.run(10 * time.Second)
		r.want("b:doubted c:doubted") // That may as well be a partition.
		r.wantPending(false)
		r.wantOver(false)

		r.restart("b")
		r.run(2 * time.Second)
		r.want("b:alive c:down")
		r.wantOver(true)
	})
}

// Rule A4.
func TestElderIsBelievedAboutHalfOfTheMembers(t *testing.T) {
	withRig(t, "abc", func(r *rig) {
		r.fates['a'] = map[rune]fate{'b': fateDown, 'c': fateDown}
		r.Restored(afterACrash)
		r.hear("a")
		r.run(time.Second)
		r.want("b:down c:down")
	})
}

// Rule A4.
func TestWitnessSaysOnlyWhatItCanKnow(t *testing.T) {
	withRig(t, "abcd", func(r *rig) {
		r.run(time.Minute)
		r.core.Doubt(r.loop.Outbox())
		r.hear("a")
		parttest.Learn(t, r.loop, parttest.Left(r.ids['b']))
		r.core.Dismiss(r.ids['c'], false, r.loop.Outbox())
		ids := []swim.ID{r.ids['a'], r.ids['b'], r.ids['c'], r.ids['d'], parttest.Eve, parttest.Me}
		ask := func(returned time.Duration) (fates []fate) {
			var answer []byte
			var err error
			go func() { answer, err = r.Answer(question{returned: returned, ids: ids}.encode()) }()
			parttest.RunCalls(r.loop, 0)
			assert.Must(t, err)
			reports, err := readAnswer(answer, len(ids))
			assert.Must(t, err)
			for _, report := range reports {
				fates = append(fates, report.fate)
			}
			return fates
		}
		assert.Equal(t, "the fates", ask(time.Second), []fate{fateActive, fateLeft, fateDown, fateDoubted, fateUnknown, fateActive})
		assert.Equal(t, "the stranger's fate for a caller that has returned earlier", ask(time.Hour)[4], fateDoubted)
		r.hasList = false
		want := []fate{fateDoubted, fateLeft, fateDoubted, fateDoubted, fateDoubted, fateDoubted}
		assert.Equal(t, "the fates without the member list", ask(time.Second), want)
	})
}

// Rule A5.
func TestNodeWaitsFiveSecondsForAWitness(t *testing.T) {
	for _, heard := range []string{"", "a"} {
		withRig(t, "ab", func(r *rig) {
			r.Restored(afterLeaving)
			r.hear(heard)
			r.run(4800 * time.Millisecond)
			r.wantPending(true)
			r.run(400 * time.Millisecond)
			r.wantPending(false)
			r.want("b:doubted")
		})
	}
}

// Rule A6.
func TestOldStrangerIsToldBeforeItsPacketCounts(t *testing.T) {
	withRig(t, "a", func(r *rig) {
		old := idOf(t, 'x', time.Now().Add(-time.Hour))
		assert.Equal(t, "a new node admits it", r.Admit(ping(old)), true)
		r.run(11 * time.Second)
		assert.Equal(t, "a new process is admitted", r.Admit(ping(idOf(t, 'y', time.Now()))), true)
		assert.Equal(t, "the stranger is admitted", r.Admit(ping(old)), false)
		r.run(100 * time.Millisecond)
		assert.Equal(t, "the message to it", r.tap.Messages()[0].Kind, link.KindAway)
		assert.Equal(t, "the core has its packet", r.loop.IsKnown(old.Addr()), false)
		r.run(2 * time.Second)
		assert.Equal(t, "the core has its packet after the timeout", r.loop.IsKnown(old.Addr()), true)
	})
}

// Rule A6.
func TestNoticeMakesASettledNodeDoubtItsMembers(t *testing.T) {
	for age, want := range map[time.Duration]string{30 * time.Second: "a:alive", 70 * time.Second: "a:doubted"} {
		withRig(t, "a", func(r *rig) {
			r.run(age)
			body := append(binary.BigEndian.AppendUint64(nil, 7), 0)
			assert.Must(t, r.HandleNotice(link.Message{Kind: link.KindAway, From: r.ids['a'], To: parttest.Me, Body: body}))
			r.want(want)
		})
	}
}

// Rules A7 and A8.
func TestReviewLearnsOfARemovalAndCallsTheRemovedMember(t *testing.T) {
	withRig(t, "ab", func(r *rig) {
		r.core.Doubt(r.loop.Outbox())
		r.core.Dismiss(r.ids['b'], false, r.loop.Outbox())
		r.hear("a")
		r.fates['a'] = map[rune]fate{'b': fateDown}
		review := func(d time.Duration) {
			for ; d > 0; d -= time.Second {
				r.Review()
				r.run(time.Second)
			}
		}
		review(5 * time.Minute)
		r.want("b:down")
		assert.AtMost(t, "the questions", len(r.asked), 16)

		r.fates['a']['b'] = fateLeft
		review(time.Minute + time.Second)
		r.want("b:left")
		r.loop.Outbox().Reset()
		review(time.Minute)
		assert.Equal(t, "the calls", parttest.TakeReceivers(r.loop), []swim.ID{r.ids['b']})
	})
}

// Rule A1.
func TestSavedStateHasEachMemberOnceAndKeepsTheDismissed(t *testing.T) {
	withRig(t, "ab", func(r *rig) {
		r.core.Doubt(r.loop.Outbox())
		r.hear("a")
		r.core.Dismiss(r.ids['b'], false, r.loop.Outbox())
		saved := make(map[swim.ID][]swim.State)
		for u := range r.State() {
			saved[u.ID] = append(saved[u.ID], u.State)
		}
		assert.Equal(t, "the records of the active member", saved[r.ids['a']], []swim.State{swim.Alive})
		assert.Equal(t, "the records of the dismissed member", saved[r.ids['b']], []swim.State{swim.Down})
	})
}

// Rule A4.
func TestVerdictAfterACrashBecomesHearsayEvenIfNoDoubtIsLeft(t *testing.T) {
	withRig(t, "abc", func(r *rig) {
		r.Restored(afterACrash)
		r.core.Dismiss(r.ids['c'], false, r.loop.Outbox())
		r.hear("ab")
		r.run(100 * time.Millisecond)
		assert.Equal(t, "the witnesses that were asked", r.asked, "")
		assert.Equal(t, "the verdict is hearsay", r.disowned[r.ids['c']], true)
		r.wantOver(true)
	})
}

// Rule A5.
func TestLateListExtendsTheWaitAfterACrashOnlyIfThereIsAWitness(t *testing.T) {
	for heard, isPending := range map[string]bool{"": false, "a": true} {
		withRig(t, "ab", func(r *rig) {
			r.hasList = false
			r.Restored(afterACrash)
			r.hear(heard)
			r.run(10 * time.Second)
			r.hasList = true
			r.wantPending(isPending)
		})
	}
}

// Rule A6.
func TestKnownMemberIsToldOnlyIfItHasBeenDownForAMinute(t *testing.T) {
	for name, c := range map[string]struct {
		alive   string
		age     time.Duration
		notices int
	}{
		"it is alive":           {alive: "ab", age: 70 * time.Second},
		"it went down lately":   {alive: "a", age: 30 * time.Second},
		"it has long been down": {alive: "a", age: 70 * time.Second, notices: 1},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, "ab", func(r *rig) {
				r.core.Doubt(r.loop.Outbox())
				r.hear(c.alive)
				r.core.Dismiss(r.ids['b'], false, r.loop.Outbox()) // This has no effect if it was heard.
				r.run(c.age)
				assert.Equal(t, "its packet is admitted", r.Admit(ping(r.ids['b'])), true)
				r.run(100 * time.Millisecond)
				assert.Equal(t, "the notices", len(r.tap.Messages()), c.notices)
			})
		})
	}
}

// Rule A6.
func TestStrangersBeyondTheLimitAreAdmittedWithoutANotice(t *testing.T) {
	withRig(t, "a", func(r *rig) {
		r.run(11 * time.Second)
		for i := range maxStrangers + 1 {
			old := idOf(t, 'A'+rune(i), time.Now().Add(-time.Hour))
			assert.Equal(t, "the stranger is admitted", r.Admit(ping(old)), i == maxStrangers)
		}
		assert.Equal(t, "the strangers", len(r.strangers), maxStrangers)
	})
}
