package selkie

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/dev/viewtest"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

func TestFirstMemberIsAskedForItsMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := idleNode(t, Config{})
		parttest.Learn(t, n.loop, parttest.Alive(parttest.Ann))
		turns(t, n, catchUpFirst+time.Millisecond)
		assert.Equal(t, "comparisons to come", n.catchUp.left, catchUpTimes-1)
	})
}

func TestCatchUpComparesAFewTimes(t *testing.T) {
	c := catchUp{due: loop.Never}
	now := swim.Instant(time.Second)
	if c.isDue(now.Add(time.Hour)) {
		t.Error("due before we have joined")
	}
	c.begin(now)
	var due []time.Duration
	for at := time.Duration(0); at < time.Minute; at += catchUpFirst / 4 {
		if c.isDue(now.Add(at)) {
			due = append(due, at)
		}
	}
	if len(due) != catchUpTimes || due[0] != catchUpFirst || due[2]-due[1] <= due[1]-due[0] || c.due != loop.Never {
		t.Errorf("due after %v, and then at %v", due, c.due)
	}
}

func TestCatchUpNeedsOurWire(t *testing.T) {
	for wire, want := range map[Wire][]ID{WireCompact: {parttest.Ann}, WireFoca: nil} {
		client, p := parttest.IdleClient(t)
		members := view.NewFeed(1, viewtest.Of(view.Member{ID: parttest.Ann}), func() {})
		(&Node{loop: p.Loop, core: p.Loop.Core(), out: p.Loop.Outbox(), wire: wire, client: client, members: members, catchUp: catchUp{left: 1}}).compareMembers()
		assert.Equal(t, wire.String(), parttest.TakeReceivers(p.Loop), want)
	}
}

func TestNodeThatLeftRepeatsNoEarlierPacket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, p := idleNode(t, Config{Keys: []Key{parttest.KeyA}})
		n.client.Send(link.KindWho, parttest.WithGeneration(parttest.Ann, 0), nil)
		theirs, challenges := parttest.NewLoop(t, loop.Compact, parttest.Ann), &parttest.Tap{}
		envelope, err := identity.NewSelf(theirs).NewEnvelope(identity.EnvelopeConfig{Keys: []Key{parttest.KeyA}})
		assert.Must(t, err)
		other := link.NewDatagrams(challenges, envelope, theirs.Log())
		other.Open(p.Sent[0], parttest.AddrOf(parttest.Me))
		go n.Leave(t.Context())
		parttest.RunCalls(n.loop, 0)
		assert.WantError(t, "challenge", n.datagrams.Open(challenges.Sent[0], parttest.AddrOf(parttest.Ann)).Err, sealed.FaultChallenge)
	})
}

func TestLeaveReturnsAfterTheTurnInWhichItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := idleNode(t, Config{})
		state := make(chan State, 1)
		go func() {
			n.Leave(t.Context())
			state <- n.Self().State
		}()
		parttest.RunCalls(n.loop, 0)
		n.takeNotifications()
		synctest.Wait()
		n.publish()
		parttest.RunCalls(n.loop, 0)
		assert.Equal(t, "state", <-state, Left)
	})
}
