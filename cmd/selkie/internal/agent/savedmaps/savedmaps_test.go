package savedmaps

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/durable"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/statefile"
	"github.com/selkie-go/selkie/transport/mem"
)

// A machine has a default directory in which a node has saved the rate 100.
type machine struct {
	Start
	t    *testing.T
	book *assert.LogBook
}

func onMachine(t *testing.T, test func(*testing.T, *machine)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		root := t.TempDir()
		m := &machine{t: t, Start: Start{
			DataDir: filepath.Join(root, "data"), DefaultDir: filepath.Join(root, "default"),
			TempDir: filepath.Join(root, "tmp"), Cluster: "shop", Port: 7946,
		}}
		m.book = assert.LogOf(&m.Log, slog.LevelInfo)
		m.save(m.start(""), "100")
		test(t, m)
	})
}

// start starts a node in a data directory, or in the default one if dir is empty.
func (m *machine) start(dir string) *selkie.Node {
	m.t.Helper()
	n := nodetest.Start(m.t, mem.NewNetwork(), "10.0.0.1:7946", func(c *selkie.Config) {
		c.Cluster = m.Cluster
		c.DataDir = dir
		insight.SetImplicitDir(c, m.DefaultDir, nil)
	})
	assert.Must(m.t, n.WaitReady(m.t.Context()))
	return n
}

// save sets the rate, and stops the node.
func (m *machine) save(n *selkie.Node, rate string) {
	m.t.Helper()
	assert.Must(m.t, n.Map("settings").Set("rate", []byte(rate)))
	assert.Must(m.t, n.Close())
}

// wantRate runs a node as an agent would, in the default directory if dir is empty.
func (m *machine) wantRate(dir, want string) {
	m.t.Helper()
	if dir != "" {
		start := m.Start
		start.DataDir = dir
		assert.Must(m.t, Prepare(start))
	}
	n := m.start(dir)
	rate, _ := n.Map("settings").Get("rate")
	assert.Must(m.t, n.Close())
	assert.Equal(m.t, "rate", string(rate), want)
}

func (m *machine) editState(dir string, edit func(*statefile.State)) {
	m.t.Helper()
	state := statefile.Peek(dir)
	edit(state)
	assert.Must(m.t, storeState(dir, state))
}

func TestMapsAreCarriedOverOnceAndStayInTheDefaultDirectory(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.wantRate(m.DataDir, "100")
		assert.Must(t, os.RemoveAll(m.DataDir))
		m.wantRate(m.DataDir, "")
		m.book.Want(t, "copied the maps", "they may be outdated")

		m.wantRate("", "100")
		assert.Equal(t, "successor after a run in the default directory", Successor(m.DefaultDir), "")
		m.wantRate(m.DataDir+"2", "100")
	})
}

func TestCarriedMapsAreAsFinishedAsTheyWere(t *testing.T) {
	for _, lacksMaps := range []bool{false, true} {
		onMachine(t, func(t *testing.T, m *machine) {
			m.editState(m.DefaultDir, func(s *statefile.State) { s.LacksMaps = lacksMaps })
			assert.Must(t, Prepare(m.Start))
			assert.Equal(t, "lacks maps", statefile.Peek(m.DataDir).LacksMaps, lacksMaps)
		})
	}
}

func TestMapsWithoutAStateAreCarriedOverAsUnfinished(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		assert.Must(t, os.Remove(statePath(m.DefaultDir)))
		assert.Must(t, Prepare(m.Start))
		assert.Equal(t, "lacks maps", statefile.Peek(m.DataDir).LacksMaps, true)
		m.wantRate(m.DataDir, "100")
		m.wantRate(m.DataDir+"2", "")
		m.wantRate("", "100")
	})
}

func TestUsedDataDirectoryGetsNoMapsEvenAfterAWipe(t *testing.T) {
	for name, c := range map[string]struct {
		use  func(*machine) error
		want string
	}{
		"it has maps":    {func(*machine) error { return nil }, "200"},
		"it lost them":   {func(m *machine) error { return os.Remove(mapsPath(m.DataDir)) }, ""},
		"it has no more": {func(m *machine) error { return os.Remove(statePath(m.DataDir)) }, "200"},
		"they were discarded": {func(m *machine) error {
			_, err := Discard([]string{m.DataDir}, m.Log)
			return err
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			onMachine(t, func(t *testing.T, m *machine) {
				m.save(m.start(m.DataDir), "200") // This node leaves no mark in the default directory.
				assert.Must(t, c.use(m))
				m.wantRate(m.DataDir, c.want)
				assert.Must(t, os.RemoveAll(m.DataDir))
				m.wantRate(m.DataDir, "")
			})
		})
	}
}

func TestCopyThatHasFailedStopsTheStartAndIsRepeated(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		obstacle := mapsPath(m.DataDir) + ".new"
		assert.Must(t, os.MkdirAll(filepath.Join(obstacle, "content"), 0o700))
		if Prepare(m.Start) == nil {
			t.Fatal("the agent would start without its maps")
		}
		// A crash during the copy leaves the same state, and a part of the file.
		assert.Must(t, errors.Join(os.RemoveAll(obstacle), os.WriteFile(obstacle, make([]byte, 1<<16), 0o600)))
		m.wantRate(m.DataDir, "100")
	})
}

func TestDirectoryOfARunningNodeIsNotCopied(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.start("")
		m.wantRate(m.DataDir, "")
		m.book.Want(t, ErrRunning.Error())
		assert.Equal(t, "successor", Successor(m.DefaultDir), "")
	})
}

func TestStartWaitsForANodeThatIsStopping(t *testing.T) {
	onMachine(t, func(_ *testing.T, m *machine) {
		for _, dir := range []string{"", m.DataDir} {
			n := m.start(dir)
			time.AfterFunc(time.Second, func() { n.Close() })
			m.wantRate(m.DataDir, "100")
		}
	})
}

func TestMapsOfALaterFormatAreLeftAlone(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		assert.Must(t, os.WriteFile(mapsPath(m.DefaultDir), []byte("selkie maps 2\n"), 0o600))
		m.wantRate(m.DataDir, "")
		m.book.Want(t, durable.ErrVersion.Error())
	})
}

func TestTemporaryDataDirectoryNeitherGetsNorOutdatesTheMaps(t *testing.T) {
	onMachine(t, func(_ *testing.T, m *machine) {
		for range 2 {
			m.wantRate(filepath.Join(m.TempDir, "test"), "")
		}
		m.wantRate(m.DataDir, "100")
	})
}

func TestDefaultDirectoryMayBecomeTheDataDirectory(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.wantRate(m.DefaultDir, "100")
		assert.Equal(t, "successor", Successor(m.DefaultDir), "")
	})
}

func TestDiscardChangesNothingWhileANodeRuns(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.start(m.DataDir)
		_, err := Discard([]string{m.DefaultDir, m.DataDir}, m.Log)
		assert.WantError(t, "discard", err, ErrRunning)
		m.wantRate("", "100")
	})
}

func TestDiscardCanBeUndone(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		aside, err := Discard([]string{m.DefaultDir}, m.Log)
		assert.Must(t, err)
		m.wantRate("", "")
		assert.Must(t, os.Rename(aside[0], mapsPath(m.DefaultDir)))
		m.wantRate("", "100")
	})
}

func TestDiscardKeepsDroppedKeysDropped(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		m.wantRate(m.DataDir, "100")
		m.editState(m.DataDir, func(s *statefile.State) { s.DroppedKeys = map[string]time.Time{"0123abcd": time.Now()} })
		_, err := Discard([]string{m.DataDir}, m.Log)
		assert.Must(t, err)
		assert.Equal(t, "dropped keys", len(statefile.DroppedKeysIn(m.DataDir)), 1)
		assert.Equal(t, "lacks maps", statefile.Peek(m.DataDir).LacksMaps, true)
		m.wantRate(m.DataDir, "")
	})
}

func TestDiscardCreatesNothing(t *testing.T) {
	dir := t.TempDir()
	_, err := Discard([]string{dir, filepath.Join(dir, "missing")}, slog.New(slog.DiscardHandler))
	assert.WantError(t, "a missing directory", err, fs.ErrNotExist)
	files, err := os.ReadDir(dir)
	assert.Must(t, err)
	assert.Equal(t, "files", len(files), 0)
}

func TestRootDiscardsNothingOfAnotherUser(t *testing.T) {
	onMachine(t, func(t *testing.T, m *machine) {
		if err := os.Chown(m.DefaultDir, 1234, 1234); err != nil || os.Geteuid() != 0 {
			t.Skip("only root can give a directory away")
		}
		if _, err := Discard([]string{m.DefaultDir}, m.Log); err == nil {
			t.Error("root could leave files that the agent cannot read")
		}
	})
}
