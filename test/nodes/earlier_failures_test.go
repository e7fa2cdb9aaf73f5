package nodes

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/statefile"
	"github.com/selkie-go/selkie/transport/mem"
)

// withFailure runs a test on four members, the last of which has been down for 100 seconds.
func withFailure(t *testing.T, test func(t *testing.T, f *fleet)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 4, func(i int, c *selkie.Config) { c.Name = fmt.Sprint("m", i) })
		assert.Must(t, f.nodes[3].Close())
		time.Sleep(100 * time.Second)
		test(t, f)
	})
}

// wantAccount checks that a node lists a member with the time and the cause of another record.
func wantAccount(t *testing.T, n *selkie.Node, want selkie.Member) {
	t.Helper()
	got := nodetest.WantState(t, n, want.Addr().String(), want.State)
	assert.Equal(t, "the name", got.Name(), want.Name())
	assert.Equal(t, "the time is only a bound", got.BeganEarlier, false)
	if got.Since.Sub(want.Since).Abs() > time.Second {
		t.Errorf("it is %v since %v, want %v", got.State, got.Since, want.Since)
	}
	if got.Cause == nil {
		t.Fatal("the cause is lost")
	}
	assert.Equal(t, "the cause", got.Cause.String(), want.Cause.String())
}

func TestRestartKeepsTheTimeAndCauseOfDepartures(t *testing.T) {
	withFailure(t, func(t *testing.T, f *fleet) {
		f.stop(0, 2)
		time.Sleep(time.Minute)
		down := nodetest.WantState(t, f.nodes[1], parttest.Addr(3), selkie.Down)
		left := nodetest.WantState(t, f.nodes[1], parttest.Addr(2), selkie.Left)
		f.stop(time.Second, 1, 0)
		for range 2 {
			f.start(1, parttest.Addr(1))
			wantAccount(t, f.nodes[1], down)
			wantAccount(t, f.nodes[1], left)
			time.Sleep(4 * time.Second)
			wantAccount(t, f.nodes[1], down)
			assert.Must(t, f.nodes[1].Close())
		}
	})
}

func TestMemberWithoutSavedStateLearnsOfEarlierFailures(t *testing.T) {
	withFailure(t, func(t *testing.T, f *fleet) {
		down := nodetest.WantState(t, f.nodes[0], parttest.Addr(3), selkie.Down)
		for _, step := range [][2]int{{1, 0}, {2, 1}, {0, 2}} { // In the end, no witness is left.
			member, seed := step[0], step[1]
			f.stop(0, member)
			f.dirs[member] = t.TempDir()
			f.start(member, parttest.Addr(member), parttest.Addr(seed))
			time.Sleep(4 * time.Second)
			got := nodetest.WantState(t, f.nodes[member], parttest.Addr(3), selkie.Down)
			assert.Equal(t, "the name", got.Name(), "m3")
			assert.Equal(t, "the time is close", got.Since.Sub(down.Since).Abs() < 3*time.Second, true)
			assert.Equal(t, "the cause is known", got.Cause != nil, true)
			assert.Equal(t, "ready", f.nodes[member].Ready(), nil)
			assert.Equal(t, "problems", f.nodes[member].Problems(), nil)
		}
		f.start(3, parttest.Addr(3), parttest.Addr(0))
		time.Sleep(4 * time.Second)
		nodetest.WantStates(t, f.nodes[1], selkie.Down, 0)
	})
}

func TestPassingAFailureOnDoesNotProlongIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 4, func(_ int, c *selkie.Config) { c.Protocol.ForgetAfter = 10 * time.Minute })
		assert.Must(t, f.nodes[3].Close())
		time.Sleep(8 * time.Minute)
		newcomer := nodetest.Start(t, f.network, parttest.Addr(4), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(4 * time.Second)
		nodetest.WantStates(t, newcomer, selkie.Down, 1)
		time.Sleep(4 * time.Minute)
		nodetest.WantStates(t, newcomer, selkie.Down, 0)
	})
}

func TestFailureDuringAStopHasTheTimeOfAWitness(t *testing.T) {
	withFailure(t, func(t *testing.T, f *fleet) {
		f.start(3, parttest.Addr(3), parttest.Addr(0))
		time.Sleep(10 * time.Second)
		f.stop(0, 1)
		assert.Must(t, f.nodes[3].Close())
		time.Sleep(100 * time.Second)
		f.start(1, parttest.Addr(1), parttest.Addr(0))
		time.Sleep(4 * time.Second)
		got := nodetest.WantState(t, f.nodes[1], parttest.Addr(3), selkie.Down)
		assert.Equal(t, "the time is only a bound", got.BeganEarlier, false)
		assert.Equal(t, "it has been down for over a minute", time.Since(got.Since) > time.Minute, true)
	})
}

func TestDepartureDuringAStopHasOnlyABound(t *testing.T) {
	withFailure(t, func(t *testing.T, f *fleet) {
		f.stop(10*time.Second, 1, 2)
		time.Sleep(100 * time.Second)
		f.start(1, parttest.Addr(1), parttest.Addr(0))
		time.Sleep(4 * time.Second)
		got := nodetest.WantState(t, f.nodes[1], parttest.Addr(2), selkie.Left)
		assert.Equal(t, "the time is only a bound", got.BeganEarlier, true)

		text, err := json.Marshal(got)
		assert.Must(t, err)
		var read selkie.Member
		assert.Must(t, json.Unmarshal(text, &read))
		assert.Equal(t, "the mark in JSON", read.BeganEarlier, true)
	})
}

func TestSavedFailureWithoutATimeHasOnlyABound(t *testing.T) {
	withFailure(t, func(t *testing.T, f *fleet) {
		f.stop(time.Second, 0, 1, 2)
		path := filepath.Join(f.dirs[1], statefile.Name)
		content, err := durable.Load(path)
		assert.Must(t, err)
		content = bytes.ReplaceAll(content, []byte(`"account"`), []byte(`"unknown"`))
		assert.Must(t, durable.Store(path, 0o600, content))

		f.start(1, parttest.Addr(1))
		time.Sleep(4 * time.Second)
		got := nodetest.WantState(t, f.nodes[1], parttest.Addr(3), selkie.Down)
		assert.Equal(t, "the time is only a bound", got.BeganEarlier, true)
	})
}

func TestEarlierFailuresNeedNotFitIntoAPacket(t *testing.T) {
	t.Parallel()
	const size, dead = 15, 6
	nodetest.OnLAN(t, size, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		for _, n := range nodes[size-dead:] {
			assert.Must(t, n.SetTag("padding", strings.Repeat("p", 2000)))
		}
		time.Sleep(10 * time.Second)
		for _, n := range nodes[size-dead:] {
			assert.Must(t, n.Close())
		}
		time.Sleep(time.Minute)
		newcomer := nodetest.Start(t, network, parttest.Addr(size), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(4 * time.Second)
		for i := size - dead; i < size; i++ {
			padding, _ := nodetest.WantState(t, newcomer, parttest.Addr(i), selkie.Down).Tag("padding")
			assert.Equal(t, "the length of the tag", len(padding), 2000)
		}
	})
}

// The survivor of a pair has had nobody to tell, so the newcomer also gets its verdict as gossip.
func TestNewcomerTakesTheTimeOfAFailureThatIsStillNews(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 2, func(i int, c *selkie.Config) { c.Name = fmt.Sprint("m", i) })
		assert.Must(t, f.nodes[1].Close())
		time.Sleep(100 * time.Second)
		down := nodetest.WantState(t, f.nodes[0], parttest.Addr(1), selkie.Down)
		newcomer := nodetest.Start(t, f.network, parttest.Addr(2), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(30 * time.Second)
		got := nodetest.WantState(t, newcomer, parttest.Addr(1), selkie.Down)
		if got.Since.Sub(down.Since).Abs() > time.Second {
			t.Errorf("it is down since %v, want %v", got.Since, down.Since)
		}
	})
}

// withHeir runs a test on a member that has joined after a failure, and from which all running
// members have since taken their leave. In a pair, the failure also reaches it as late gossip.
func withHeir(t *testing.T, test func(t *testing.T, f *fleet, heir int)) {
	t.Helper()
	t.Parallel()
	for _, size := range []int{2, 4} {
		t.Run(fmt.Sprint("of ", size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, size, anonymous)
				dead, heir := size-1, size
				assert.Must(t, f.nodes[dead].Close())
				time.Sleep(100 * time.Second)
				f.nodes = append(f.nodes, nil)
				f.events = append(f.events, nil)
				f.dirs = append(f.dirs, t.TempDir())
				f.start(heir, parttest.Addr(heir), parttest.Addr(0))
				time.Sleep(30 * time.Second)
				for i := range dead {
					f.stop(0, i)
				}
				nodetest.WantState(t, f.nodes[heir], parttest.Addr(dead), selkie.Down)
				test(t, f, heir)
			})
		})
	}
}

// writeAndSync writes an entry, and gives Sync ten seconds.
func writeAndSync(t *testing.T, n *selkie.Node) error {
	t.Helper()
	assert.Must(t, n.Map("settings").Set("colour", []byte("red")))
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	return n.Sync(ctx)
}

func TestSyncDoesNotMissAMemberThatItNeverMet(t *testing.T) {
	withHeir(t, func(t *testing.T, f *fleet, heir int) {
		assert.Must(t, writeAndSync(t, f.nodes[heir]))

		f.stop(0, heir)
		f.start(heir, parttest.Addr(heir))
		time.Sleep(30 * time.Second)
		nodetest.WantStates(t, f.nodes[heir], selkie.Down, 1)
		assert.Equal(t, "Sync after a restart", writeAndSync(t, f.nodes[heir]), nil)
	})
}

func TestLeaveDoesNotMissAMemberThatItNeverMet(t *testing.T) {
	withHeir(t, func(t *testing.T, f *fleet, heir int) {
		assert.Must(t, f.nodes[heir].Map("settings").Set("colour", []byte("red")))
		assert.Must(t, f.nodes[heir].Leave(t.Context()))
	})
}

func TestMemberThatHasReturnedIsMissedAfterItsNextFailure(t *testing.T) {
	withHeir(t, func(t *testing.T, f *fleet, heir int) {
		dead := heir - 1
		f.start(dead, parttest.Addr(dead), parttest.Addr(heir))
		time.Sleep(30 * time.Second)
		assert.Must(t, f.nodes[dead].Close())
		time.Sleep(30 * time.Second)
		assert.WantError(t, "Sync", writeAndSync(t, f.nodes[heir]), selkie.ErrUnconfirmed)
	})
}

// Another member tells the node of this failure too, but the saved state shows that they have met.
func TestMemberThatFailedDuringAStopIsMissed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, anonymous)
		f.stop(0, 1)
		assert.Must(t, f.nodes[2].Close())
		time.Sleep(100 * time.Second)
		f.start(1, parttest.Addr(1), parttest.Addr(0))
		time.Sleep(30 * time.Second)
		f.stop(0, 0)
		assert.WantError(t, "Sync", writeAndSync(t, f.nodes[1]), selkie.ErrUnconfirmed)
	})
}

func TestNewcomerMissesTheMemberThroughWhichItJoined(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, anonymous)
		f.stop(0, 1)
		assert.Must(t, f.nodes[2].Close())
		time.Sleep(100 * time.Second)
		f.dirs[1] = t.TempDir()
		f.start(1, parttest.Addr(1), parttest.Addr(0))
		time.Sleep(30 * time.Second)
		assert.Must(t, f.nodes[0].Close())
		time.Sleep(30 * time.Second)
		assert.WantError(t, "Sync", writeAndSync(t, f.nodes[1]), selkie.ErrUnconfirmed)
	})
}
