package storage

import (
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/problem"
	"github.com/selkie-go/selkie/internal/statefile"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/swim"
)

func TestRestoreSkipsInvalidRecords(t *testing.T) {
	l := parttest.NewLoop(t, loop.Compact, parttest.WithGeneration(parttest.Me, 2))
	log := assert.BookOf(l.Log(), slog.LevelInfo)
	suspect := func(id swim.ID, by ...swim.ID) swim.Update[swim.ID] {
		return swim.Update[swim.ID]{Member: swim.Member[swim.ID]{ID: id, State: swim.Suspect}, By: by}
	}
	s := statefile.New(parttest.Eve, "", nil, slices.Values([]swim.Update[swim.ID]{{}, suspect(parttest.WithGeneration(parttest.Me, 2)), suspect(parttest.Ann, swim.ID{}, parttest.Ben)}))
	Restore(l, s)
	log.Want(t, "msg=restored")
	assert.Equal(t, "Ann is active", l.IsActive(parttest.Ann), true)
	assert.Equal(t, "our record", l.Core().Self(), parttest.Alive(parttest.WithGeneration(parttest.Me, 2)))
	saved := func(records iter.Seq[swim.Update[swim.ID]]) *statefile.State {
		return statefile.New(parttest.WithGeneration(parttest.Me, 2), "", nil, records)
	}
	assert.Equal(t, "members", saved(l.Core().State()), saved(slices.Values([]swim.Update[swim.ID]{suspect(parttest.Ann, parttest.Ben)})))

	s = statefile.New(parttest.Eve, "", nil, slices.Values([]swim.Update[swim.ID]{suspect(parttest.Ben)}))
	s.Members[0].State = "asleep"
	Restore(l, s)
	log.Want(t, "not restored", "msg=restored")
}

func TestDiskIsSlowOnlyIfAWriteIsOverdue(t *testing.T) {
	for _, c := range []struct {
		writing  bool
		after    time.Duration
		problems int
	}{{false, time.Hour, 0}, {true, storeEvery, 0}, {true, storeEvery + 1, 1}} {
		s := Dir{writing: c.writing, cfg: Config{Problems: problem.NewList(slog.New(slog.DiscardHandler))}}
		s.begin(s.next.Add(c.after), c.after)
		assert.Equal(t, fmt.Sprintf("%+v", c), len(s.cfg.Problems.Current(time.Now())), c.problems)
		s.Close() // without a lock, as on some file systems
	}
}

func TestUnreadableStateFailsAndReleasesTheLock(t *testing.T) {
	l := parttest.IdleLoop(t)
	cfg := Config{Path: t.TempDir(), Env: l.Env, Credentials: identity.NewCredentials("", nil, tcplink.UDP)}
	log, file := assert.BookOf(l.Log(), slog.LevelWarn), filepath.Join(cfg.Path, statefile.Name)
	assert.Must(t, os.Mkdir(file, 0o700))
	if _, _, err := Open(cfg); err == nil {
		t.Fatal("a directory was read as a state")
	}
	assert.Must(t, os.Remove(file))
	s, _, err := Open(cfg) // the first call has released its lock
	assert.Must(t, err)
	s.Close()
	log.Want(t)
}
