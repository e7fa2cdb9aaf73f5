package journal

import (
	"errors"
	"iter"
	"time"
)

// ErrLate means that [Journal.Rewrite] has given up at its deadline.
var ErrLate = errors.New("the disk is too slow to rewrite the file in time")

// flushEvery is how many bytes Rewrite writes between two flushes. A flush cannot be interrupted,
// so this limits by how much a slow disk overruns the deadline.
const flushEvery = 4 << 20

// Rewrite replaces the file by a snapshot, so that it no longer has any earlier record. After an
// error the file is as it was, or is the whole snapshot. Rewrite may be called only after
// [Journal.Run] has returned.
func (j *Journal) Rewrite(snapshot iter.Seq[[]byte], deadline time.Time) error {
	err := j.prepare()
	if err != nil {
		return err
	}
	admit := func(size int) (int, error) {
		if time.Now().After(deadline) {
			return 0, ErrLate
		}
		return j.file.admit(size)
	}
	c := &compaction{file: file{path: j.file.path + ".new", admit: admit}}
	return c.install(&j.file, c.createInSteps(j.label, snapshot))
}

// createInSteps is like create, but flushes the file after every flushEvery bytes.
func (f *file) createInSteps(label string, records iter.Seq[[]byte]) error {
	next, stop := iter.Pull(records)
	defer stop()
	hasMore := true
	step := func(yield func([]byte) bool) {
		for size := 0; size < flushEvery; {
			var record []byte
			record, hasMore = next()
			if !hasMore || !yield(record) {
				return
			}
			size += len(record)
		}
	}
	err := f.create(label, step)
	for err == nil && hasMore {
		err = f.write(0, nil, step)
	}
	return err
}
