package safefile

import (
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
	_ = f.SetReadDeadline(time.Now().Add(pipeTime)) // only pipes have one
	text, err := io.ReadAll(io.LimitReader(f, int64(most)+1))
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
