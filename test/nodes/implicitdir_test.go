package nodes

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/transport/mem"
)

// An implicitSite starts nodes that have the same implicit directory, which does not exist at first.
type implicitSite struct {
	t       *testing.T
	network *mem.Network
	dir     string
}

func withImplicitSite(t *testing.T, test func(*testing.T, implicitSite)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		test(t, implicitSite{t, mem.NewNetwork(), filepath.Join(t.TempDir(), "state", "selkie")})
	})
}

func (s implicitSite) start(at string, configure ...func(*selkie.Config)) *selkie.Node {
	s.t.Helper()
	implicit := func(c *selkie.Config) { insight.SetImplicitDir(c, s.dir, nil) }
	n := nodetest.Start(s.t, s.network, at, append([]func(*selkie.Config){implicit}, configure...)...)
	assert.Must(s.t, n.WaitReady(s.t.Context()))
	return n
}

func (s implicitSite) setRate(n *selkie.Node, rate string) {
	s.t.Helper()
	assert.Must(s.t, n.Map("settings").Set("rate", []byte(rate)))
	time.Sleep(3 * time.Second)
}

func (s implicitSite) wantRate(n *selkie.Node, want string) {
	s.t.Helper()
	rate, _ := n.Map("settings").Get("rate")
	assert.Equal(s.t, "rate", string(rate), want)
}

func (s implicitSite) wantProblem(n *selkie.Node, want string) {
	s.t.Helper()
	got := nodetest.ProblemOf(n, selkie.ProblemStorage)
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		s.t.Errorf("the problem is %q, want %q", got, want)
	}
}

func TestImplicitDirectoryIsNotCreatedWithoutMaps(t *testing.T) {
	withImplicitSite(t, func(t *testing.T, s implicitSite) {
		a := s.start("10.0.0.1:7946")
		nodetest.Start(t, s.network, "10.0.0.2:7946", nodetest.Seeds("10.0.0.1:7946"))
		time.Sleep(time.Minute)
		assert.Must(t, a.Leave(t.Context()))
		assert.Must(t, a.Close())
		_, err := os.Stat(filepath.Dir(s.dir))
		assert.WantError(t, "the directory", err, fs.ErrNotExist)
	})
}

func TestImplicitDirectoryRestoresTheMapsButNoMembers(t *testing.T) {
	withImplicitSite(t, func(t *testing.T, s implicitSite) {
		a := s.start("10.0.0.1:7946")
		b := nodetest.Start(t, s.network, "10.0.0.2:7946", nodetest.Seeds("10.0.0.1:7946"))
		s.setRate(b, "100")
		_, err := os.Stat(filepath.Join(s.dir, "state"))
		assert.Must(t, err)
		assert.Must(t, errors.Join(a.Close(), b.Close()))

		a = s.start("10.0.0.1:7946")
		s.wantRate(a, "100")
		nodetest.WantStates(t, a, selkie.Alive, 1)
		time.Sleep(time.Minute)
		nodetest.WantStates(t, a, selkie.Down, 0)
	})
}

func TestImplicitDirectoryKeepsTheMapsUnderANewKey(t *testing.T) {
	withImplicitSite(t, func(t *testing.T, s implicitSite) {
		a := s.start("10.0.0.1:7946", nodetest.WithKeys(selkie.NewKey()))
		s.setRate(a, "100")
		assert.Must(t, a.Close())
		s.wantRate(s.start("10.0.0.1:7946", nodetest.WithKeys(selkie.NewKey())), "100")
	})
}

func TestUnusableImplicitDirectoryStopsNothingAndIsReportedWithTheFirstEntry(t *testing.T) {
	withImplicitSite(t, func(t *testing.T, s implicitSite) {
		obstacle := filepath.Dir(s.dir)
		assert.Must(t, os.WriteFile(obstacle, nil, 0o600))
		a := s.start("10.0.0.1:7946")
		homeless := s.start("10.0.0.2:7946", nodetest.Seeds("10.0.0.1:7946"), func(c *selkie.Config) {
			insight.SetImplicitDir(c, "", errors.New("there is no home"))
		})
		time.Sleep(time.Minute)
		s.wantProblem(a, "")
		s.wantProblem(homeless, "")

		s.setRate(a, "100")
		s.wantProblem(a, "the maps are only in memory")
		s.wantProblem(homeless, "there is no home")
		assert.Must(t, a.Sync(t.Context()))
		assert.Must(t, homeless.Close())

		assert.Must(t, os.Remove(obstacle))
		time.Sleep(5 * time.Second)
		s.wantProblem(a, "")
		assert.Must(t, a.Close())
		s.wantRate(s.start("10.0.0.1:7946"), "100")
	})
}

func TestImplicitDirectoryThatCannotBeLockedIsStillLoaded(t *testing.T) {
	withImplicitSite(t, func(t *testing.T, s implicitSite) {
		a := s.start("10.0.0.1:7946")
		s.setRate(a, "100")
		assert.Must(t, a.Close())
		lock := filepath.Join(s.dir, "lock") // Unlike permissions, a directory here also stops root.
		assert.Must(t, os.RemoveAll(lock))
		assert.Must(t, os.Mkdir(lock, 0o700))

		a = s.start("10.0.0.1:7946")
		s.wantRate(a, "100")
		s.setRate(a, "200")
		s.wantProblem(a, "the maps are only in memory")
		assert.Must(t, a.Close())
		s.wantRate(s.start("10.0.0.1:7946"), "100")
	})
}

func TestImplicitDirectoryOfAnotherNodeIsLeftAlone(t *testing.T) {
	withImplicitSite(t, func(t *testing.T, s implicitSite) {
		owner, early := s.start("10.0.0.1:7946"), s.start("10.0.0.2:7946")
		s.setRate(owner, "100")
		late := s.start("10.0.0.3:7946")
		s.wantRate(late, "")
		assert.Must(t, owner.Close())
		for _, n := range []*selkie.Node{early, late} {
			s.setRate(n, "200")
			s.wantProblem(n, "another agent uses the directory")
			assert.Must(t, n.Close())
		}
		s.wantRate(s.start("10.0.0.1:7946"), "100")
	})
}

func TestStartWaitsForThePreviousHolderOfAnImplicitDirectory(t *testing.T) {
	withImplicitSite(t, func(_ *testing.T, s implicitSite) {
		before := s.start("10.0.0.1:7946")
		s.setRate(before, "100")
		time.AfterFunc(time.Second, func() { before.Close() })
		s.wantRate(s.start("10.0.0.2:7946"), "100")
	})
}

func TestOnlyAUsableImplicitDirectoryCountsAsACopy(t *testing.T) {
	withImplicitSite(t, func(t *testing.T, s implicitSite) {
		obstacle := filepath.Dir(s.dir)
		assert.Must(t, os.WriteFile(obstacle, nil, 0o600))
		a := s.start("10.0.0.1:7946")
		time.Sleep(time.Minute)
		s.setRate(a, "100")
		assert.WantError(t, "Sync without a disk", a.Sync(t.Context()), selkie.ErrUnconfirmed)
		assert.Must(t, insight.Of(a).AwaitKept(t.Context()))

		assert.Must(t, os.Remove(obstacle))
		assert.Must(t, a.Sync(t.Context()))
		_, err := os.Stat(filepath.Join(s.dir, "maps"))
		assert.Must(t, err)
	})
}

func TestImplicitDirectoryIsCreatedAgainIfItIsDeleted(t *testing.T) {
	withImplicitSite(t, func(t *testing.T, s implicitSite) {
		n := s.start("10.0.0.1:1")
		s.setRate(n, "100")
		assert.Must(t, n.Sync(t.Context()))
		assert.Must(t, os.RemoveAll(s.dir))
		s.setRate(n, "200")
		assert.Must(t, n.Sync(t.Context()))
		assert.Must(t, n.Close())
		s.wantRate(s.start("10.0.0.1:1"), "200")
	})
}
