package memberlist

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// Gossip names no receiver, so all that is needless may reach a stranger at the address of a
// crashed member.
func TestRepeatedJoinCausesNoGossip(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(3, func(m *machine) { m.conf.PushPullInterval = 0 })
		all[2].Shutdown()
		stranger := w.start(2, func(m *machine) { m.conf.Name = "stranger" })
		w.join(all[1], all[0])
		time.Sleep(time.Second)
		if synctest.Wait(); stranger.NumMembers() > 1 {
			t.Error("the stranger knows", stranger.Members())
		}
	})
}

type slowMerge struct{}

func (slowMerge) NotifyMerge([]*Node) error { time.Sleep(2 * time.Second); return nil }

// Each member first knows only the seed, and the seed spends its gossip about the first before it
// knows the last.
func TestMembersThatJoinTogetherMeetBeforeThePeriodicPushPull(t *testing.T) {
	long.Only(t)
	incomplete := 0
	for range 10 {
		inWorld(t, func(t *testing.T, w *world) {
			option := func(m *machine) { m.conf.PushPullInterval, m.conf.Merge = time.Hour, slowMerge{} }
			all := []*machine{w.start(0, option)}
			for i := 1; i < 12; i++ {
				all = append(all, w.start(i, option))
				go join(all[i].Memberlist, all[0].Memberlist)
				time.Sleep(15 * time.Millisecond)
			}
			time.Sleep(8 * time.Second)
			for _, m := range all {
				incomplete += 12 - m.NumMembers()
			}
		})
	}
	if incomplete > 150 {
		t.Error(incomplete, "times a member did not know another")
	}
}
