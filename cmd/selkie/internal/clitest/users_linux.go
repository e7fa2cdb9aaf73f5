package clitest

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// Nobody is a user without files.
const Nobody = 65534

// AsNobody runs a function as another user of the machine. All else of this
// process stays root.
func AsNobody(t *testing.T, do func() error) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root to be somebody else")
	}
	failed := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with this goroutine
		for _, id := range []uintptr{syscall.SYS_SETRESGID, syscall.SYS_SETRESUID} {
			if _, _, err := syscall.RawSyscall(id, Nobody, Nobody, Nobody); err != 0 {
				failed <- err
				return
			}
		}
		failed <- do()
	}()
	if err := <-failed; err != nil {
		t.Fatal(err)
	}
}

// OpenTemp returns a directory as /tmp: every user may make files in it.
func OpenTemp(t *testing.T) string {
	t.Helper()
	dir := SocketDir(t)
	Chmod(t, dir, 0o755)
	return Mkdir(t, filepath.Join(dir, "tmp"), 0o777|os.ModeSticky)
}

// Trap makes the user nobody listen at a socket in a directory of its own, and returns what is sent
// there.
func Trap(t *testing.T, dir, name string) *strings.Builder {
	t.Helper()
	var l net.Listener
	AsNobody(t, func() (err error) {
		if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
		l, err = net.Listen("unix", filepath.Join(dir, name))
		return err
	})
	got, done := new(strings.Builder), make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.Copy(got, conn)
			conn.Close()
		}
	}()
	t.Cleanup(func() {
		l.Close()
		<-done
	})
	return got
}
