package journal

import (
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"slices"
	"sync"

	"github.com/selkie-go/selkie/internal/durable"
)

// A file is a journal on the disk. It is opened for each write, so that its removal or replacement
// is noticed.
type file struct {
	path  string
	size  int64 // size counts the bytes up to the end of the last complete frame.
	admit func(size int) (int, error)
}

// chunk is how many bytes are written at once.
const chunk = 256 << 10

func (f *file) create(label string, records iter.Seq[[]byte]) error {
	f.size = 0
	return f.write(os.O_CREATE, appendFrame([]byte(header), 0, []byte(label)), records)
}

// append adds records. The error wraps [fs.ErrNotExist] if the earlier ones are gone.
func (f *file) append(records [][]byte) error {
	size := 0
	for _, record := range records {
		size += frameHead + len(record)
	}
	b := buffers.Get().(*[]byte)
	defer buffers.Put(b)
	*b = slices.Grow(*b, min(size, 2*chunk)) // A chunk ends with the record that fills it.
	return f.write(0, *b, slices.Values(records))
}

// buffers has empty buffers for frames. The garbage collector takes those of an idle journal.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// write appends b and then the records after the last complete frame, and flushes them.
func (f *file) write(flag int, b []byte, records iter.Seq[[]byte]) (err error) {
	out, err := os.OpenFile(f.path, os.O_WRONLY|flag, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	if err := f.cutOff(out); err != nil {
		return err
	}
	end, err := writeFrames(admitted{io.NewOffsetWriter(out, f.size), f.admit}, b, f.size, records)
	if err != nil {
		return err
	}
	if err := out.Sync(); err != nil {
		return err
	}
	f.size = end
	return nil
}

// writeFrames writes b and then the records, starting at an offset of their file. It returns the
// offset of their end.
func writeFrames(out io.Writer, b []byte, offset int64, records iter.Seq[[]byte]) (end int64, err error) {
	for record := range records {
		b = appendFrame(b, offset, record)
		if len(b) < chunk {
			continue
		}
		if _, err := out.Write(b); err != nil {
			return 0, err
		}
		offset += int64(len(b))
		b = b[:0]
	}
	_, err = out.Write(b)
	return offset + int64(len(b)), err
}

// cutOff truncates the incomplete data that a crash or a failed write has left after the last
// complete frame.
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

// An admitted writer writes as much as [Config.Admit] allows.
type admitted struct {
	out   io.Writer
	admit func(size int) (int, error)
}

func (w admitted) Write(b []byte) (int, error) {
	n, refused := w.admit(len(b))
	n, err := w.out.Write(b[:n])
	return n, errors.Join(refused, err)
}

// A compaction writes a snapshot to a new file, while changes still go to the old one.
type compaction struct {
	file
	tail [][]byte // tail has the records that were appended since the snapshot.
	size int      // size counts the bytes in tail.
	done chan error
}

// install completes the new file, unless the snapshot has failed, and puts it in place of the old
// one. If the rename fails, either file may be in place, so old.size is set to 0 to force a
// rewrite.
func (c *compaction) install(old *file, failed error) error {
	if failed == nil && len(c.tail) > 0 {
		failed = c.append(c.tail)
	}
	if failed != nil {
		_ = os.Remove(c.path) // If the file stays, the next compaction overwrites it.
		return failed
	}
	if err := durable.Rename(c.path, old.path); err != nil {
		old.size = 0
		return err
	}
	old.size = c.file.size
	return nil
}
