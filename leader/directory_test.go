package leader

import (
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/leader/internal/store"
	"github.com/selkie-go/selkie/leader/internal/table"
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

// lateHolder returns the holder of the lease in the log of a sample. From release 0.5 on, it has a
// secret.
func lateHolder(dir string) string {
	if name := filepath.Base(dir); name == "version-1" || name == "0f4ac4ff" {
		return "two"
	}
	return WithSecret("two", "password")
}

// Each sample is the directory of a single voter, with one lease in its snapshot and another in its
// log.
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

// From release 0.6 on, the holders in a sample have these TTLs, and the log has the horizon.
const (
	earlyTTL = 7 * time.Second
	lateTTL  = 11 * time.Second
)

// samplesWithHolderTTLs returns the samples of release 0.6 and later.
func samplesWithHolderTTLs(t *testing.T) []string {
	samples, err := filepath.Glob(filepath.Join("testdata", "releases", "*"))
	assert.Must(t, err)
	samples = slices.DeleteFunc(samples, func(dir string) bool {
		return slices.Contains([]string{"version-1", "0f4ac4ff", "78efd21d"}, filepath.Base(dir))
	})
	assert.Equal(t, "there are samples", len(samples) > 0, true)
	return samples
}

func TestReleasedSnapshotsAndLogsHaveTheTTLsOfTheirHolders(t *testing.T) {
	const horizon = 10 * time.Minute
	for _, released := range samplesWithHolderTTLs(t) {
		dir := t.TempDir()
		copyDir(t, dir, released)
		s, err := store.Open(dir, realMachine.disk)
		assert.Must(t, err)
		t.Cleanup(s.Close)

		snapshot, err := s.Log().Snapshot()
		assert.Must(t, err)
		leases, err := table.Restore(snapshot.GetData(), time.Time{})
		assert.Must(t, err)
		early, _ := leases.Timing(leases.Describe("early").Token)
		assert.Equal(t, "the lease in the snapshot", early, table.Timing{Lease: "early", Holder: earlyTTL, Logged: horizon})
		assert.Equal(t, "the holder of the late lease in the snapshot", leases.HolderOf("late"), "")

		last, err := s.Log().LastIndex()
		assert.Must(t, err)
		entries, err := s.Log().Entries(snapshot.GetMetadata().GetIndex()+1, last+1, math.MaxUint64)
		assert.Must(t, err)
		for _, entry := range entries {
			command, err := table.DecodeCommand(entry.GetData())
			assert.Must(t, err)
			leases.Apply(command, entry.GetIndex(), time.Time{})
		}
		late, _ := leases.Timing(leases.Describe("late").Token)
		assert.Equal(t, "the lease in the log", late, table.Timing{Lease: "late", Holder: lateTTL, Logged: horizon})
	}
}

func TestReleasedLeasesEndAfterTheTTLsOfTheirHolders(t *testing.T) {
	for _, dir := range samplesWithHolderTTLs(t) {
		inWorld(t, 1, []string{"a"}, func(t *testing.T, w *world) {
			a := w.named("a")
			copyDir(t, a.cfg.Dir, dir)
			began := time.Now()
			a.start()
			wantLeases := func(after time.Duration, want ...string) {
				time.Sleep(time.Until(began.Add(after)))
				status, err := a.group.Status(t.Context())
				assert.Must(t, err)
				var leases []string
				for _, h := range status.Holders {
					leases = append(leases, h.Lease)
				}
				assert.Equal(t, fmt.Sprint("the leases of ", dir, " after ", after), leases, want)
			}
			wantLeases(earlyTTL-time.Second, "early", "late")
			wantLeases(earlyTTL+time.Second, "late")
			wantLeases(lateTTL-time.Second, "late")
			wantLeases(lateTTL + time.Second)
		})
	}
}

func writeSample(t *testing.T, dir string) {
	inGroup(t, 1, []string{"a"}, func(t *testing.T, w *world) {
		a := w.named("a")
		_, err := a.group.TryAcquireFor(t.Context(), "early", "one", earlyTTL)
		assert.Must(t, err)
		// Renewals write nothing, so grants and releases fill the log until there is a snapshot.
		for i := range 100 {
			holder := fmt.Sprint("holder-", i)
			_, err := a.group.TryAcquire(t.Context(), "filler", holder)
			assert.Must(t, err)
			assert.Must(t, a.group.Release(t.Context(), "filler", holder))
		}
		_, err = a.group.TryAcquireFor(t.Context(), "late", lateHolder(dir), lateTTL)
		assert.Must(t, err)
		a.kill()
		copyDir(t, dir, a.cfg.Dir)
	})
}
