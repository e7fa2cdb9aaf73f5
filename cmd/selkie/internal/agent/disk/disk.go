package disk

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
)

const (
	diskTestName = "disk-test"
	diskTestSize = 64 << 10
	diskTestTime = 5 * time.Second
)

// A Test writes a file to the data directory on request. Only one test runs at a time, because
// a disk may hang.
type Test struct {
	dir     string
	isLazy  bool // The directory is created only when it is needed.
	write   func(path string) error
	running atomic.Pointer[diskRun]
}

type diskRun struct {
	done   chan struct{}
	result api.Disk // result may be read once done is closed.
}

// NewTest returns the test of a directory, which is empty if the agent has none.
func NewTest(dir string) *Test { return &Test{dir: dir, write: writeAndRemove} }

// NewTestOnceCreated is like NewTest, but tests nothing until the directory exists.
func NewTestOnceCreated(dir string) *Test {
	return &Test{dir: dir, isLazy: true, write: writeAndRemove}
}

// ServeHTTP implements [http.Handler].
func (d *Test) ServeHTTP(w http.ResponseWriter, _ *http.Request) { server.Answer(w, d.run()) }

func (d *Test) run() api.Disk {
	if d.dir == "" {
		return api.Disk{}
	}
	r := d.start()
	select {
	case <-r.done:
		return r.result
	case <-time.After(diskTestTime):
		return api.Disk{Dir: d.dir, WriteSeconds: diskTestTime.Seconds(), Error: fmt.Sprint("the disk did not answer within ", diskTestTime)}
	}
}

// start returns the test that is running, or starts one.
func (d *Test) start() *diskRun {
	r := &diskRun{done: make(chan struct{})}
	for !d.running.CompareAndSwap(nil, r) {
		if other := d.running.Load(); other != nil {
			return other
		}
	}
	go func() {
		began := time.Now()
		err := d.write(filepath.Join(d.dir, diskTestName))
		r.result = api.Disk{Dir: d.dir, WriteSeconds: time.Since(began).Seconds(), FreeBytes: freeBytes(d.dir)}
		if err != nil {
			r.result.Error = err.Error()
		}
		if d.isLazy && !safefile.Exists(d.dir) {
			r.result = api.Disk{}
		}
		d.running.Store(nil)
		close(r.done)
	}()
	return r
}

func writeAndRemove(path string) error {
	_ = os.Remove(path) // A process that was killed during a test may have left the file.
	f, err := os.OpenFile(filepath.Clean(path), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.Write(make([]byte, diskTestSize)); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close(), os.Remove(path))
}
