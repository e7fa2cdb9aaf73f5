package leader

import (
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/leader/internal/store"
)

func copyDir(t *testing.T, to, from string) {
	t.Helper()
	assert.Must(t, os.RemoveAll(to))
	assert.Must(t, os.CopyFS(to, os.DirFS(from)))
}

func TestVotersWithFullDisksStopAndReturn(t *testing.T) {
	long.Only(t)
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure, first := w.hold(w.named("d")), w.leader()
		w.keepWriting()
		first.full.Store(true)
		first.wantProblem(ProblemDirectory, "does not vote")
		time.Sleep(10 * time.Second)
		w.wantHolder(tenure)

		for _, m := range w.members {
			m.full.Store(true)
		}
		tenure.member.wantProblem(ProblemNoMajority, "(has stopped voting)")
		assert.Equal(t, "somebody leads", w.judge.holder("job") != nil, false)
		first.kill()
		first.start()
		first.wantProblem(ProblemDirectory, "does not vote")

		for _, m := range w.members {
			m.full.Store(false)
		}
		w.wantTakeover(12*time.Second, tenure)
		w.wantVoters(6*time.Second, "a b c")
		w.within(10*time.Second, "the problem ends", func() bool { return len(first.group.Problems()) == 0 })
	})
}

func TestSlowDisksAreNamed(t *testing.T) {
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		w.hold(w.named("d"))
		w.keepWriting()
		for _, name := range abc {
			w.named(name).slow.Store(int64(1400 * time.Millisecond))
		}
		for _, name := range abc {
			w.named(name).wantProblem(ProblemDirectory, "the disk is slow")
		}
	})
}

func TestARestoredDirectoryRetiresItsVoter(t *testing.T) {
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure, m, backup := w.hold(w.named("d")), w.follower(), filepath.Join(t.TempDir(), "backup")
		w.keepWriting()
		m.kill()
		copyDir(t, backup, m.cfg.Dir)
		m.start()
		time.Sleep(10 * time.Second)
		m.kill()
		copyDir(t, m.cfg.Dir, backup)
		m.start()
		m.wantProblem(ProblemDirectory, "copied or restored from a backup")
		time.Sleep(time.Second)
		w.wantVoters(12*time.Second, "a b c")
		w.wantHolder(tenure)
	})
}

func TestADamagedDirectoryIsSetAside(t *testing.T) {
	inGroup(t, 4, abc, func(t *testing.T, w *world) {
		tenure, m := w.hold(w.named("d")), w.follower()
		m.kill()
		assert.Must(t, os.WriteFile(filepath.Join(m.cfg.Dir, store.File), []byte("not a database"), 0o600))
		m.start()
		m.wantProblem(ProblemDirectory, "the directory is damaged")
		time.Sleep(time.Second)
		w.wantVoters(12*time.Second, "a b c")
		w.wantHolder(tenure)
		kept, err := os.ReadFile(filepath.Join(m.cfg.Dir, store.RetiredFile))
		assert.Must(t, err)
		assert.Equal(t, "the retired file", string(kept), "not a database")
	})
}

func TestAListedVoterRefusesTheDirectoryOfAnother(t *testing.T) {
	inGroup(t, 3, abc, func(t *testing.T, w *world) {
		a, b := w.named("a"), w.named("b")
		b.kill()
		own := b.cfg.Dir
		b.cfg.Dir = a.cfg.Dir
		wantText(t, b.tryStart(), nil, "another voter is using the directory")
		a.kill()
		copyDir(t, own, a.cfg.Dir)
		b.cfg.Dir = own
		wantText(t, b.tryStart(), nil, `belongs to another member, "a"`)
		running := w.named("c").cfg
		wantText(t, running.CheckDir("renamed"), nil, `belongs to another member, "c"`)
		assert.Must(t, running.CheckDir("c"))
		b.cfg.Dir = filepath.Join(own, store.File)
		wantText(t, b.tryStart(), nil, store.File)
	})
}

func TestBothCopiesOfADirectoryRetire(t *testing.T) {
	inGroup(t, 5, nil, func(t *testing.T, w *world) {
		original, clone := w.follower(), w.named("d")
		original.kill()
		clone.kill()
		copyDir(t, clone.cfg.Dir, original.cfg.Dir)
		original.start()
		clone.start()
		original.wantProblem(ProblemDirectory, "is the same voter")
		clone.wantProblem(ProblemDirectory, "is the same voter")
		time.Sleep(12 * time.Second)
		assert.Equal(t, "the length of the list of voters", len(w.voters()), len("a b c"))
	})
}

func TestAFileThatIsDamagedWhileItIsOpenRetiresItsVoter(t *testing.T) {
	long.Only(t)
	if runtime.GOOS == "windows" {
		t.Skip("Windows does not truncate or delete a file that is mapped")
	}
	truncate := func(dir string) error { return os.Truncate(filepath.Join(dir, store.File), 0) }
	for _, damage := range []func(string) error{truncate, os.RemoveAll} {
		inGroup(t, 4, abc, func(t *testing.T, w *world) {
			tenure, m := w.hold(w.named("d")), w.follower()
			w.keepWriting()
			assert.Must(t, damage(m.cfg.Dir))
			m.wantProblem(ProblemDirectory, "the directory is damaged")
			time.Sleep(time.Second)
			w.wantVoters(12*time.Second, "a b c")
			w.wantHolder(tenure)
		})
	}
}

var sample = flag.String("sample", "", "the name of a directory in testdata/releases that the test writes first")

// lateHolder returns the holder of the lease in the log of a sample. From release 0.5 on, it has a secret.
func lateHolder(dir string) string {
	if name := filepath.Base(dir); name == "version-1" || name == "0f4ac4ff" {
		return "two"
	}
	return WithSecret("two", "password")
}

// Each sample is the directory of a single voter, with one lease in its snapshot and another in its log.
func TestDirectoriesOfEveryReleaseOpenWhole(t *testing.T) {
	if *sample != "" {
		writeSample(t, filepath.Join("testdata", "releases", *sample))
	}
	samples, err := filepath.Glob(filepath.Join("testdata", "releases", "*"))
	assert.Must(t, err)
	assert.Equal(t, "there are samples", len(samples) > 0, true)
	for _, dir := range samples {
		inWorld(t, 1, []string{"a"}, func(t *testing.T, w *world) {
			a := w.named("a")
			copyDir(t, a.cfg.Dir, dir)
			a.start()
			time.Sleep(500 * time.Millisecond)
			status, err := a.group.Status(t.Context())
			assert.Must(t, err)
			next, err := a.group.TryAcquire(t.Context(), "next", "three")
			assert.Must(t, err)
			var holders []string
			for _, h := range status.Holders {
				holders = append(holders, h.Lease+" "+h.Name+" "+h.Member)
				assert.Equal(t, "the next token is greater", next.Token > h.Token, true)
			}
			assert.Equal(t, "the holders in "+dir, holders, []string{"early one a", "late two a"})
			renewed, err := a.group.TryAcquire(t.Context(), "late", lateHolder(dir))
			assert.Must(t, err)
			assert.Equal(t, "the renewal keeps an earlier token", renewed.Token < next.Token, true)
			assert.Equal(t, "the problems", len(a.group.Problems()), 0)
		})
	}
}

func writeSample(t *testing.T, dir string) {
	inGroup(t, 1, []string{"a"}, func(t *testing.T, w *world) {
		a := w.named("a")
		for range 170 {
			_, err := a.group.TryAcquire(t.Context(), "early", "one")
			assert.Must(t, err)
		}
		_, err := a.group.TryAcquire(t.Context(), "late", lateHolder(dir))
		assert.Must(t, err)
		a.kill()
		copyDir(t, dir, a.cfg.Dir)
	})
}
