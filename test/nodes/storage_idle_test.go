package nodes

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/testhook"
	"github.com/selkie-go/selkie/transport/mem"
)

// An idleMember has saved its state, which has two members that are alive and one that has left.
type idleMember struct {
	*selkie.Node
	peer   *selkie.Node
	state  string // state is the path of the file.
	writes atomic.Int64
	isFull atomic.Bool
}

func (m *idleMember) write(size int) (int, error) {
	if m.isFull.Load() {
		return 0, syscall.ENOSPC
	}
	m.writes.Add(1)
	return size, nil
}

func withIdleMember(t *testing.T, test func(*testing.T, *idleMember)) {
	nodetest.OnLAN(t, 3, func(t *testing.T, network *mem.Network, nodes []*selkie.Node) {
		dir := t.TempDir()
		m := &idleMember{peer: nodes[0], state: filepath.Join(dir, "state")}
		m.Node = nodetest.StartOn(t, testhook.Hooks{Write: m.write}, network, 3, keeping(dir), nodetest.Seeds(parttest.Addr(0)))
		time.Sleep(5 * time.Second)
		assert.Must(t, nodes[2].Leave(t.Context()))
		time.Sleep(150 * time.Second)
		m.writes.Store(0)
		test(t, m)
	})
}

func TestIdleMemberWritesItsStateOnceAnHour(t *testing.T) {
	t.Parallel()
	long.Only(t)
	withIdleMember(t, func(t *testing.T, m *idleMember) {
		time.Sleep(65 * time.Minute)
		assert.Equal(t, "writes", m.writes.Load(), 1)
		m.isFull.Store(true)
		time.Sleep(time.Hour)
		if nodetest.ProblemOf(m.Node, selkie.ProblemStorage) == "" {
			t.Error("the full disk is not reported")
		}
	})
}

func TestIdleMemberSavesAChangeAndItsLastState(t *testing.T) {
	t.Parallel()
	withIdleMember(t, func(t *testing.T, m *idleMember) {
		time.Sleep(3 * time.Minute)
		assert.Equal(t, "writes without a change", m.writes.Load(), 0)
		assert.Must(t, m.peer.SetTags(map[string]string{"role": "new"}))
		time.Sleep(12 * time.Second)
		if m.writes.Swap(0) == 0 {
			t.Error("the new tags are not saved")
		}
		assert.Must(t, m.Close())
		assert.Equal(t, "writes at the end", m.writes.Load(), 1)
	})
}

func TestIdleMemberRecordsItsFirstFileOfMaps(t *testing.T) {
	t.Parallel()
	withIdleMember(t, func(t *testing.T, m *idleMember) {
		set(t, m.Map("m"), "k", "v")
		time.Sleep(2 * time.Minute)
		state, err := os.ReadFile(m.state)
		assert.Must(t, err)
		assert.Equal(t, "has_journal", strings.Contains(string(state), `"has_journal":true`), true)
	})
}

func TestIdleMemberRestoresItsState(t *testing.T) {
	t.Parallel()
	withIdleMember(t, func(t *testing.T, m *idleMember) {
		assert.Must(t, os.Remove(m.state))
		time.Sleep(2 * time.Minute)
		assert.Equal(t, "writes after a deletion", m.writes.Swap(0), 1)
		assert.Must(t, os.Truncate(m.state, 10))
		time.Sleep(2 * time.Minute)
		assert.Equal(t, "writes after damage", m.writes.Load(), 1)
	})
}
