package safefile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// pipeTime is the longest time for reading a pipe.
const pipeTime = 5 * time.Second

// Read reads a file of at most most bytes. It may be a pipe, such as that of <(command), but a
// pipe without a writer is an error: a plain read would block forever.
func Read(path string, most int) ([]byte, fs.FileInfo, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, nil, err
	}
	if info.IsDir() {
		return nil, nil, fmt.Errorf("%s is a directory", path)
	}
	deadline := time.Now().Add(pipeTime)
	_ = f.SetReadDeadline(deadline) // only pipes have one
	text, err := io.ReadAll(io.LimitReader(pollingReader{f, deadline}, int64(most)+1))
	switch {
	case err != nil:
		return nil, nil, err
	case len(text) > most:
		return nil, nil, fmt.Errorf("%s has more than %d bytes", path, most)
	case len(text) == 0 && info.Mode()&fs.ModeNamedPipe != 0:
		return nil, nil, fmt.Errorf("%s is a pipe that nobody writes to", path)
	}
	return text, info, nil
}

// A pollingReader waits for the writer of an empty pipe until a deadline. Package os does that
// itself, except on macOS, where it returns EAGAIN.
type pollingReader struct {
	pipe     io.Reader
	deadline time.Time
}

func (r pollingReader) Read(b []byte) (int, error) {
	for {
		n, err := r.pipe.Read(b)
		if !errors.Is(err, syscall.EAGAIN) {
			return n, err
		}
		if !time.Now().Before(r.deadline) {
			return 0, os.ErrDeadlineExceeded
		}
		time.Sleep(10 * time.Millisecond)
	}
}
