package journal

import (
	"errors"
	"io/fs"
	"iter"
	"os"
	"slices"

	"github.com/selkie-go/selkie/internal/durable"
)

// A file is a journal on the disk. It is opened for each write, so that a file that was removed or replaced
// is noticed.
type file struct {
	path  string
	size  int64 // of its whole frames
	admit func(size int) (int, error)
}

// chunk is how many bytes are written at once.
const chunk = 1 << 20

// create writes a new file.
func (f *file) create(label string, records iter.Seq[[]byte]) error {
	f.size = 0
	return f.write(os.O_CREATE, appendFrame([]byte(header), 0, []byte(label)), records)
}

// append adds records. The error wraps [fs.ErrNotExist] if the earlier ones are gone.
func (f *file) append(records [][]byte) error { return f.write(0, nil, slices.Values(records)) }

// write puts some bytes and then records after the whole frames, and flushes them.
func (f *file) write(flag int, b []byte, records iter.Seq[[]byte]) (err error) {
	out, err := os.OpenFile(f.path, os.O_WRONLY|flag, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	if err := f.cutOff(out); err != nil {
		return err
	}
	offset := f.size
	for record := range records {
		if b = appendFrame(b, offset, record); len(b) >= chunk {
			if err := f.writeAt(out, b, offset); err != nil {
				return err
			}
			offset, b = offset+int64(len(b)), b[:0]
		}
	}
	if err := f.writeAt(out, b, offset); err != nil {
		return err
	}
	if err := out.Sync(); err != nil {
		return err
	}
	f.size = offset + int64(len(b))
	return nil
}

// cutOff removes what a crash or a failed write has left.
func (f *file) cutOff(out *os.File) error {
	switch info, err := out.Stat(); {
	case err != nil:
		return err
	case info.Size() < f.size:
		return &fs.PathError{Op: "append to", Path: f.path, Err: fs.ErrNotExist}
	case info.Size() > f.size:
		return out.Truncate(f.size)
	}
	return nil
}

func (f *file) writeAt(out *os.File, b []byte, offset int64) error {
	n, refused := f.admit(len(b))
	_, err := out.WriteAt(b[:n], offset)
	return errors.Join(refused, err)
}

// A compaction writes a snapshot to a new file, while changes still go to the old one.
type compaction struct {
	file
	tail [][]byte // the records since the snapshot
	size int      // of the tail
	done chan error
}

// install completes the new file, unless the snapshot has failed, and puts it in place of the old one. If
// it is not known which of the two is there, the size becomes 0.
func (c *compaction) install(old *file, failed error) error {
	if failed == nil && len(c.tail) > 0 {
		failed = c.append(c.tail)
	}
	if failed != nil {
		_ = os.Remove(c.path) // the next compaction overwrites it
		return failed
	}
	if err := durable.Rename(c.path, old.path); err != nil {
		old.size = 0
		return err
	}
	old.size = c.file.size
	return nil
}
