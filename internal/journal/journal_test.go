package journal

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/durable"
)

// A table is saved in a journal. A record replaces the one with the same first byte.
type table struct {
	*Journal
	aside *Aside
	close func() error

	estimate atomic.Int64 // The journal takes this for the size of a snapshot.

	mu      sync.Mutex
	records map[byte][]byte
	disk    func(size int) (int, error) // nil if it works
}

func open(t *testing.T, path string) *table {
	t.Helper()
	x := &table{records: make(map[byte][]byte)}
	var err error
	x.Journal, x.aside, err = Open(Config{Running: stopwatch(), Path: path, Label: "shop", Load: x.load, Admit: x.admit})
	assert.Must(t, err)
	stop, done := make(chan struct{}), make(chan error)
	go func() { done <- x.Run(stop, func() int { return int(x.estimate.Load()) }, x.snapshot) }()
	x.close = sync.OnceValue(func() error { close(stop); return <-done })
	t.Cleanup(func() { x.close() })
	return x
}

func (x *table) load(record []byte) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.records[record[0]] = bytes.Clone(record)
	return nil
}

func (x *table) admit(size int) (int, error) {
	x.mu.Lock()
	disk := x.disk
	x.mu.Unlock()
	if disk == nil {
		return size, nil
	}
	return disk(size)
}

func (x *table) setDisk(disk func(int) (int, error)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.disk = disk
}

func (x *table) snapshot() iter.Seq[[]byte] {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Values(slices.SortedFunc(maps.Values(x.records), bytes.Compare))
}

func (x *table) put(records ...string) *table {
	for _, record := range records {
		x.load([]byte(record))
		x.Append([]byte(record))
	}
	return x
}

func (x *table) String() string { return fmt.Sprintf("%.2s", slices.Collect(x.snapshot())) }

// sample returns a path, and a file with three records of two bytes.
func sample(t *testing.T) (path string, file []byte) {
	path = filepath.Join(t.TempDir(), "maps")
	// The first write is a snapshot. A record that was appended during it would be saved twice.
	x := open(t, path)
	x.load([]byte("a1"))
	x.load([]byte("b1"))
	assert.Must(t, x.put("c1").close())
	file, err := os.ReadFile(path)
	assert.Must(t, err)
	return path, file
}

// wantSaved checks what a crash at this moment would leave.
func wantSaved(t *testing.T, path, want string) {
	t.Helper()
	if x := open(t, path); x.String() != want || x.aside != nil {
		t.Errorf("saved %v, want %s; set aside: %v", x, want, x.aside)
	}
}

func TestCrashAtAnyByteKeepsTheEarlierRecords(t *testing.T) {
	path, file := sample(t)
	const frame = frameHead + 2
	for size := range 3*frame + 1 {
		assert.Must(t, os.WriteFile(path, file[:len(file)-3*frame+size], 0o600))
		x := open(t, path)
		if assert.Must(t, x.put("d").close()); x.aside != nil {
			t.Errorf("after %d bytes: %v", size, x.aside)
		}
		wantSaved(t, path, fmt.Sprint(append([]string{"a1", "b1", "c1"}[:size/frame], "d")))
	}
}

func TestDamageAtAnyByteCostsOneRecordAndIsKept(t *testing.T) {
	long.Only(t)
	path, file := sample(t)
	for i := range file {
		damaged := bytes.Clone(file)
		damaged[i] ^= 0x80
		assert.Must(t, os.WriteFile(path, damaged, 0o600))
		x := open(t, path)
		if assert.Must(t, x.close()); x.aside == nil || len(x.records) < 2 {
			t.Fatalf("byte %d: loaded %v; set aside: %v", i, x, x.aside)
		}
		if kept, err := os.ReadFile(x.aside.Path); !bytes.Equal(kept, damaged) {
			t.Errorf("byte %d: kept %q, %v", i, kept, err)
		}
		wantSaved(t, path, x.String())
	}
}

func TestForeignFilesAreNotOverwritten(t *testing.T) {
	path, file := sample(t)
	_, aside, err := Open(Config{Running: stopwatch(), Path: path, Label: "other"})
	assert.Must(t, err)
	wantSaved(t, aside.Path, "[a1 b1 c1]")

	later := bytes.Replace(file, []byte("maps 1"), []byte("maps 2"), 1)
	assert.Must(t, os.WriteFile(path, later, 0o600))
	_, _, err = Open(Config{Running: stopwatch(), Path: path})
	if got, _ := os.ReadFile(path); !errors.Is(err, durable.ErrVersion) || !bytes.Equal(got, later) ||
		!strings.Contains(err.Error(), `"selkie maps 2", expected "selkie maps 1"`) {
		t.Errorf("a later format: %v", err)
	}
}

func TestRecordsAreSavedWhenTheDiskWorksAgain(t *testing.T) {
	long.Only(t)
	for name, meanwhile := range map[string]func(x *table, path string){
		"nothing else":         func(*table, string) {},
		"the file was removed": func(_ *table, path string) { os.Remove(path) },
		"the file was emptied": func(_ *table, path string) { os.Truncate(path, 0) },
		"too many records":     func(x *table, _ string) { x.put("d" + strings.Repeat("0", maxWaiting)) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path, _ := sample(t)
				x := open(t, path)
				x.setDisk(func(size int) (int, error) { return size / 2, syscall.ENOSPC })
				if err := x.put("a2").Sync(t.Context()); !errors.Is(err, syscall.ENOSPC) || x.Err() == nil {
					t.Errorf("on a full disk: %v, %v", err, x.Err())
				}
				synctest.Wait()
				meanwhile(x, path)
				x.put("d1").setDisk(nil)
				time.Sleep(2 * retry)
				assert.Must(t, x.Err())
				wantSaved(t, path, "[a2 b1 c1 d1]")
			})
		})
	}
}

func TestChangesAreSavedDuringACompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, _ := sample(t)
		x, resume := open(t, path), make(chan struct{})
		x.setDisk(func(size int) (int, error) {
			if _, err := os.Stat(path + ".new"); err == nil && size > slack/2 {
				<-resume
			}
			return size, nil
		})
		large := "a2" + strings.Repeat("x", slack/2)
		assert.Must(t, x.put(large, large).Sync(t.Context()))
		synctest.Wait()
		assert.Must(t, x.put("b2").Sync(t.Context()))
		wantSaved(t, path, "[a2 b2 c1]")
		close(resume)
		time.Sleep(time.Second)
		assert.Must(t, x.put("c2").Sync(t.Context()))
		wantSaved(t, path, "[a2 b2 c2]")
		if file, _ := os.ReadFile(path); len(file) > slack {
			t.Errorf("%d bytes after a compaction", len(file))
		}
	})
}

func TestFileThatGrowsWithItsContentIsNotWrittenAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, _ := sample(t)
		x := open(t, path)
		sizeAfter := func(record string) int {
			assert.Must(t, x.put(record+strings.Repeat("x", slack)).Sync(t.Context()))
			time.Sleep(time.Second)
			info, err := os.Stat(path)
			assert.Must(t, err)
			return int(info.Size())
		}
		synctest.Wait()
		before, err := os.Stat(path)
		assert.Must(t, err)
		x.estimate.Store(2 * slack)
		sizeAfter("a2")
		after, err := os.Stat(path)
		assert.Must(t, err)
		assert.Equal(t, "the file is the same", os.SameFile(before, after), true)

		for range 10 {
			assert.AtMost(t, "the size after an overwrite", sizeAfter("a3"), 4*slack)
		}
	})
}

func TestDiskThatHangsIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := open(t, filepath.Join(t.TempDir(), "maps"))
		x.setDisk(func(size int) (int, error) { time.Sleep(time.Minute); return size, nil })
		x.put("a")
		if time.Sleep(2 * slow); x.Err() != ErrSlow {
			t.Errorf("error %v", x.Err())
		}
		assert.Must(t, errors.Join(x.Sync(t.Context()), x.Err()))
	})
}

func TestRecordsDoNotPileUpWhileTheDiskFails(t *testing.T) {
	for name, disk := range map[string]func(int) (int, error){
		"it is full": func(int) (int, error) { return 0, syscall.ENOSPC },
		"it hangs":   func(size int) (int, error) { time.Sleep(time.Minute); return size, nil },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path, _ := sample(t)
				x := open(t, path)
				x.setDisk(disk)
				x.put("b2")
				time.Sleep(2 * slow)
				for range 100 {
					x.put("a2" + strings.Repeat("x", 60_000))
					time.Sleep(pause)
					x.Journal.mu.Lock()
					assert.AtMost(t, "bytes that wait", x.bytes, maxWaitingInVain)
					x.Journal.mu.Unlock()
				}
				x.put("c2").setDisk(nil)
				time.Sleep(time.Minute)
				assert.Must(t, x.Err())
				wantSaved(t, path, "[a2 b2 c2]")
			})
		})
	}
}

func TestOpeningNeedsMemoryForOnlyOneRecord(t *testing.T) {
	path := filepath.Join(t.TempDir(), "maps")
	records := slices.Repeat([][]byte{bytes.Repeat([]byte("x"), 60_000)}, 200)
	f := file{path: path, admit: func(size int) (int, error) { return size, nil }}
	assert.Must(t, f.create("shop", slices.Values(records)))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	count := 0
	_, _, err := Open(Config{Running: stopwatch(), Path: path, Label: "shop", Load: func([]byte) error { count++; return nil }})
	runtime.ReadMemStats(&after)
	assert.Must(t, err)
	assert.Equal(t, "records", count, len(records))
	assert.AtMost(t, "allocated bytes", int(after.TotalAlloc-before.TotalAlloc), 1<<20)
}

func FuzzParse(f *testing.F) {
	f.Add(appendFrame(appendFrame([]byte(header), 0, nil), 0, []byte("record")))
	f.Fuzz(func(t *testing.T, file []byte) {
		again := appendFrame([]byte(header), 0, nil)
		c, err := parse(bytes.NewReader(file), int64(len(file)), "", func(record []byte) { again = appendFrame(again, 0, record) })
		if err != nil || c.isDamaged || len(c.label) > 0 {
			return
		}
		if !bytes.Equal(again, file[:c.size]) {
			t.Errorf("%q is written as %q", file, again)
		}
	})
}

// stopwatch returns the running time of a process that is never paused.
func stopwatch() func() time.Duration {
	began := time.Now()
	return func() time.Duration { return time.Since(began) }
}
