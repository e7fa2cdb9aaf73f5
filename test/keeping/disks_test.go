package keeping

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/node/testhook"
)

// These tests check what the disk has to do with the answer to a write (rule H4).

// A drive decides how long the writes of some members take, and whether they fail.
type drive struct {
	delay     atomic.Int64 // The delay is a time.Duration.
	isFailing atomic.Bool
	writes    atomic.Int64
}

func (d *drive) write(size int) (int, error) {
	d.writes.Add(1)
	time.Sleep(time.Duration(d.delay.Load()))
	if d.isFailing.Load() {
		return 0, syscall.ENOSPC
	}
	return size, nil
}

// startOn starts members on the first machines, whose writes all go through one drive.
func (w *world) startOn(d *drive, size int, options ...option) (all []*member) {
	ctx := testhook.With(context.Background(), testhook.Hooks{Write: d.write})
	for i := range size {
		socket := w.network.Host(addr(i)).Listen()
		cfg := selkie.Config{Name: fmt.Sprint("m", i), Transport: socket}
		seeds(0, 1)(&cfg)
		for _, apply := range options {
			apply(&cfg)
		}
		node, err := selkie.Start(ctx, cfg)
		assert.Must(w.t, err)
		w.t.Cleanup(func() { node.Close() })
		all = append(all, &member{Node: node, t: w.t, socket: socket})
		time.Sleep(337 * time.Millisecond)
	}
	time.Sleep(time.Minute)
	return all
}

// defaultDirs gives each member a directory that does not exist yet, as an agent has by default.
func (w *world) defaultDirs() option {
	root := w.t.TempDir()
	return func(c *selkie.Config) { insight.SetImplicitDir(c, filepath.Join(root, c.Name, "selkie"), nil) }
}

// answer writes a key, and waits as the API does.
func (m *member) answer(ctx context.Context, key string) error {
	err := m.Map("m").Set(key, []byte("v"))
	if err != nil {
		return err
	}
	return insight.Of(m.Node).AwaitKept(ctx)
}

func TestAnsweredWritesSurviveAPowerCut(t *testing.T) {
	for name, dirsIn := range map[string]func(*world) option{
		"data directories":    func(w *world) option { return w.ownDisk },
		"default directories": (*world).defaultDirs,
	} {
		for _, count := range []int{1, 20} {
			t.Run(fmt.Sprint(count, " in ", name), func(t *testing.T) {
				inWorld(t, func(t *testing.T, w *world) {
					dirs := dirsIn(w)
					var d drive
					d.delay.Store(int64(5 * time.Millisecond))
					all := w.startOn(&d, 3, dirs)
					for i := range count {
						assert.Must(t, all[2].answer(w.within(time.Second), fmt.Sprint(i)))
					}
					d.isFailing.Store(true) // Nothing reaches a disk from now on.
					w.cutOff(2)
					for _, m := range all {
						m.kill()
					}
					w.heal()

					all = w.startOn(new(drive), 3, dirs)
					time.Sleep(time.Minute)
					for _, m := range all {
						assert.Equal(t, "the keys of "+m.Self().Name(), m.Maps()["m"], count)
					}
				})
			})
		}
	}
}

func TestTheFlushAndTheCopyRunSideBySide(t *testing.T) {
	const roundTrip = 2 * time.Millisecond
	for _, flush := range []time.Duration{roundTrip / 2, 3 * roundTrip} {
		inWorld(t, func(t *testing.T, w *world) {
			var d drive
			all := w.startOn(&d, 3, w.ownDisk)
			d.delay.Store(int64(flush))
			for i := range 20 {
				began := time.Now()
				assert.Must(t, all[0].answer(w.within(time.Second), fmt.Sprint(i)))
				assert.Equal(t, "the time of the write", time.Since(began), max(flush, roundTrip))
			}
		})
	}
}

func TestConcurrentWritesShareTheirFlushes(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const writers, writesEach = 50, 10
		var d drive
		all := w.startOn(&d, 2, w.ownDisk)
		d.delay.Store(int64(5 * time.Millisecond))
		d.writes.Store(0)
		var running sync.WaitGroup
		for writer := range writers {
			running.Go(func() {
				for range writesEach {
					err := all[0].answer(t.Context(), fmt.Sprint(writer))
					if err != nil {
						t.Error(err)
					}
				}
			})
		}
		running.Wait()
		assert.AtMost(t, "the flushes of both members", int(d.writes.Load()), 3*writesEach)
	})
}

func TestOtherMembersDoNotMakeUpForAFullDisk(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var d drive
		all := w.startOn(&d, 2, w.ownDisk)
		d.isFailing.Store(true)
		for _, key := range []string{"a", "b"} {
			began := time.Now()
			assert.WantError(t, "the write", all[0].answer(w.within(time.Minute), key), syscall.ENOSPC)
			assert.Equal(t, "the time of the write", time.Since(began), 0)
		}
		d.isFailing.Store(false)
		assert.Must(t, all[0].answer(w.within(10*time.Millisecond), "c"))
		time.Sleep(time.Second)
		assert.Equal(t, "the keys of the other member", all[1].Maps()["m"], 3)
	})
}

func TestOtherMembersDoNotMakeUpForADiskThatHangs(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var d drive
		all := w.startOn(&d, 2, w.ownDisk)
		d.delay.Store(int64(time.Minute))
		assert.WantError(t, "the write", all[0].answer(w.within(10*time.Second), "a"), context.DeadlineExceeded)
		assert.Equal(t, "the keys of the other member", all[1].Maps()["m"], 1)

		time.AfterFunc(time.Second, func() { all[0].Close() })
		assert.WantError(t, "a write during Close", all[0].answer(t.Context(), "b"), selkie.ErrClosed)
		d.delay.Store(0)
		time.Sleep(2 * time.Minute) // The goroutines that hang must end before the test does.
	})
}

func TestAnotherMemberAnswersForAnUnusableDefaultDirectory(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.cluster(2, seeds(0, 1), func(c *selkie.Config) { insight.SetImplicitDir(c, "", syscall.EROFS) })
		assert.Must(t, all[0].answer(w.within(10*time.Millisecond), "a"))
		assert.Equal(t, "the keys of the other member", all[1].Maps()["m"], 1)
		w.cutOff(0)
		assert.WantError(t, "a write behind a cut", all[0].answer(w.within(time.Minute), "b"), selkie.ErrUnconfirmed)
	})
}
