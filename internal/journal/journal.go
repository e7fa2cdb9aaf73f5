// Package journal keeps the records of the maps in a file. It appends changes as they come, and
// replaces the file by a snapshot when the file has doubled in size. After a crash at any byte the
// file has all records up to some point.
package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/durable"
)

// A Config configures a [Journal].
type Config struct {
	Path string
	// Label is the name of the cluster. A file with another label is set aside.
	Label string
	// Load is given each saved record in order. It must not keep the bytes.
	Load func(record []byte) error
	// Admit is called before each write, and returns how many bytes to write. Tests use it to
	// simulate disk failures.
	Admit func(size int) (int, error)
	// Running returns for how long the process has run, so that its pauses are not blamed on the
	// disk.
	Running func() time.Duration
	// IsNew makes the journal start empty, without looking at the file.
	IsNew bool
	// Prepare, if set, is called before the directory is written to. Its error fails that write.
	Prepare func() error
}

// A Journal is an open file. Its methods may be called concurrently.
type Journal struct {
	label        string
	running      func() time.Duration
	prepare      func() error
	wake, urgent chan struct{}

	// Only Run may use the following three fields.
	file       file // The file's size is 0 if it has to be written anew.
	compaction *compaction
	compactAt  int64

	mu       sync.Mutex
	waiting  [][]byte
	bytes    int           // bytes is the total size of the waiting records.
	overflow bool          // Some records found no room, so only a snapshot can save them.
	since    time.Duration // since is the running time at which the oldest unsaved record came.
	appended uint64        // appended and saved count records.
	saved    uint64
	tried    uint64        // The latest attempt to write has covered this many records.
	failure  error         // failure is the error of the latest attempt to write.
	attempt  chan struct{} // attempt is closed when the next attempt to write has ended.
}

const (
	// pause is the interval between writes, unless a caller is waiting. retry is the delay after a
	// failed write.
	pause, retry = 100 * time.Millisecond, time.Second
	// slow is how long a record may stay unsaved before Err reports it.
	slow = 5 * time.Second
	// maxWaiting limits the bytes of queued records while the disk works, and maxWaitingInVain
	// while writes fail.
	maxWaiting, maxWaitingInVain = 64 << 20, 1 << 20
	// A file is compacted when it is larger than twice the snapshot size plus slack bytes.
	slack = 1 << 20
)

// ErrSlow means that the disk has not answered for some seconds.
var ErrSlow = errors.New("the disk does not answer")

// An Aside is a file that could not be used as it was, and is kept under another name.
type Aside struct{ Path, Reason string }

// Open loads a file, if there is one. If the file is damaged, Open loads the intact records and
// keeps a copy under another name. A file that cannot be read, or is of another version, is an
// error and stays as it is.
func Open(cfg Config) (*Journal, *Aside, error) {
	j := &Journal{
		label: cfg.Label, running: cfg.Running, file: file{path: cfg.Path, admit: cfg.Admit},
		wake: make(chan struct{}, 1), urgent: make(chan struct{}, 1), attempt: make(chan struct{}),
	}
	j.prepare = cfg.Prepare
	if j.prepare == nil {
		j.prepare = func() error { return nil }
	}
	if cfg.IsNew {
		return j, nil, nil
	}
	isRefused := false
	c, err := read(cfg.Path, cfg.Label, func(record []byte) { isRefused = cfg.Load(record) != nil || isRefused })
	if errors.Is(err, fs.ErrNotExist) {
		return j, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	if reason := c.whyForeign(cfg.Label); reason != "" {
		name, err := durable.SetAside(cfg.Path)
		return j, &Aside{name, reason}, err
	}
	if c.isDamaged || isRefused {
		j.appended = 1
		j.since = j.running()
		chans.Signal(j.wake)
		name, err := durable.WriteAside(cfg.Path, func(out io.Writer) error { return copyFile(out, cfg.Path) })
		return j, &Aside{name, "the file is damaged, and only its intact entries were loaded"}, err
	}
	j.file.size = c.size
	j.appended = 1 // The loaded records count as a single record.
	j.saved = 1
	return j, nil, nil
}

func read(path, label string, load func(record []byte)) (content, error) {
	in, err := os.Open(path)
	if err != nil {
		return content{}, err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return content{}, err
	}
	c, err := parse(in, info.Size(), label, load)
	if errors.Is(err, durable.ErrVersion) {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return c, err
}

func copyFile(out io.Writer, path string) error {
	in, err := os.Open(path)
	if err != nil {
		return err
	}
	defer in.Close()
	_, err = io.Copy(out, in)
	return err
}

// whyForeign describes the mismatch if the file belongs to a cluster other than label, and
// otherwise returns "".
func (c content) whyForeign(label string) string {
	if c.label == nil || string(c.label) == label {
		return ""
	}
	return fmt.Sprintf("they are of cluster %q, and this node is of %q", c.label, label)
}

// Inspect returns why [Open] would set a file aside, or the error with which it would fail. It
// changes nothing.
func Inspect(path, label string) (reason string, err error) {
	c, err := read(path, label, func([]byte) {})
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	if c.isDamaged {
		reason = "the file is damaged"
	}
	return cmp.Or(c.whyForeign(label), reason), nil
}

// SetAside writes records to a backup file in the journal's directory and format, and returns the
// file's name.
func (j *Journal) SetAside(records iter.Seq[[]byte]) (string, error) {
	err := j.prepare()
	if err != nil {
		return "", err
	}
	return durable.WriteAside(j.file.path, func(out io.Writer) error {
		_, err := writeFrames(out, appendFrame([]byte(header), 0, []byte(j.label)), 0, records)
		return err
	})
}

// Append queues a record without waiting for the disk. The caller must not change the record
// afterwards.
func (j *Journal) Append(record []byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.appended == j.saved {
		j.since = j.running()
	}
	j.appended++
	j.queue(append(j.waiting, record), j.bytes+len(record))
	chans.Signal(j.wake)
}

// queue replaces the records that wait. It drops them if a snapshot is due anyway, or if they take
// too much memory, and then a snapshot becomes due. The mutex is held.
func (j *Journal) queue(records [][]byte, size int) {
	isTooMuch := size > maxWaiting || (size > maxWaitingInVain && j.err() != nil)
	if j.overflow || isTooMuch {
		records = nil
		size = 0
		j.overflow = true
	}
	j.waiting = records
	j.bytes = size
}

// Sync waits until the records so far are on the disk, or an attempt to write them has failed.
func (j *Journal) Sync(ctx context.Context) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	for goal := j.appended; j.saved < goal; {
		attempt := j.attempt
		j.mu.Unlock()
		chans.Signal(j.urgent)
		select {
		case <-attempt:
			j.mu.Lock()
		case <-ctx.Done():
			j.mu.Lock()
			return context.Cause(ctx)
		}
		if j.saved < goal && j.tried >= goal && j.failure != nil {
			return j.failure
		}
	}
	return nil
}

// Progress returns how many records are saved, and how many were appended.
func (j *Journal) Progress() (saved, appended uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.saved, j.appended
}

// Err returns why some records are not saved in time, or nil.
func (j *Journal) Err() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.err()
}

func (j *Journal) err() error {
	if j.failure == nil && j.saved < j.appended && j.running()-j.since > slow {
		return ErrSlow
	}
	return j.failure
}

// Run writes queued records until stop is closed, and returns an error if any are unsaved then.
// snapshot returns records that replace all records appended so far, and size estimates how many
// bytes they would take.
func (j *Journal) Run(stop <-chan struct{}, size func() int, snapshot func() iter.Seq[[]byte]) error {
	j.compactAt = 2*int64(size()) + slack
	for {
		var compacted chan error
		if j.compaction != nil {
			compacted = j.compaction.done
		}
		select {
		case <-j.wake:
		case err := <-compacted:
			_ = j.endCompaction(err) // After a failure, the old file still has every record.
			continue
		case <-stop:
			err := j.flush(snapshot)
			j.awaitCompaction()
			return err
		}
		rest := pause
		began := j.running()
		if j.flush(snapshot) != nil {
			rest = retry - coolDown(j.running()-began, stop)
			chans.Signal(j.wake)
		} else if j.compaction == nil && j.file.size > j.compactAt {
			j.compactIfSmaller(size(), snapshot)
		}
		select {
		case <-time.After(rest):
		case <-j.urgent:
		case <-stop:
		}
	}
}

// compactIfSmaller begins a compaction, unless the file has grown only because its content has.
func (j *Journal) compactIfSmaller(snapshotSize int, snapshot func() iter.Seq[[]byte]) {
	if int64(snapshotSize) >= j.file.size {
		j.compactAt = 2*j.file.size + slack
		return
	}
	j.compact(snapshot)
}

// coolDown pauses after a failed attempt, even if callers wait, and returns the length of the pause.
// An attempt may cost a whole snapshot, so those that take milliseconds get a tenth of the time.
func coolDown(attempt time.Duration, stop <-chan struct{}) time.Duration {
	length := min(9*attempt.Truncate(time.Millisecond), retry)
	select {
	case <-time.After(length):
	case <-stop:
	}
	return length
}

func (j *Journal) flush(snapshot func() iter.Seq[[]byte]) (err error) {
	j.mu.Lock()
	records, size, overflow, last := j.waiting, j.bytes, j.overflow, j.appended
	began := j.running()
	j.waiting = nil
	j.bytes = 0
	j.overflow = false
	isSaved := j.saved == last
	j.mu.Unlock()
	if isSaved {
		return nil
	}
	anew := overflow || j.file.size == 0
	err = j.prepare()
	isPrepared := err == nil
	if isPrepared && !anew {
		err = j.append(records, size)
		if anew = errors.Is(err, fs.ErrNotExist); anew {
			j.lose()
		}
	}
	if isPrepared && anew {
		j.awaitCompaction()
		j.compact(snapshot)
		err = j.endCompaction(<-j.compaction.done)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.tried = last
	switch j.failure = err; {
	case err == nil:
		j.saved = last
		j.since = began
	case anew:
		j.waiting = nil
		j.bytes = 0
		j.overflow = true
	default:
		j.queue(append(records, j.waiting...), j.bytes+size)
	}
	close(j.attempt)
	j.attempt = make(chan struct{})
	return err
}

// lose notes that the file is gone, and with it the records that were saved.
func (j *Journal) lose() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.saved = 0
}

func (j *Journal) append(records [][]byte, size int) error {
	if err := j.file.append(records); err != nil || j.compaction == nil {
		return err
	}
	c := j.compaction
	c.tail = append(c.tail, records...)
	c.size += size
	if c.size > maxWaiting {
		j.awaitCompaction()
	}
	return nil
}

// compact begins a compaction. Waiting records may be in the snapshot too, but loading them twice
// gives the same state.
func (j *Journal) compact(snapshot func() iter.Seq[[]byte]) {
	c := &compaction{file: file{path: j.file.path + ".new", admit: j.file.admit}, done: make(chan error, 1)}
	records := snapshot()
	j.compaction = c
	go func() { c.done <- c.create(j.label, records) }()
}

func (j *Journal) endCompaction(failed error) error {
	err := j.compaction.install(&j.file, failed)
	j.compaction = nil
	j.compactAt = 2*j.file.size + slack
	return err
}

func (j *Journal) awaitCompaction() {
	if j.compaction != nil {
		_ = j.endCompaction(<-j.compaction.done) // After a failure, the old file still has every record.
	}
}
