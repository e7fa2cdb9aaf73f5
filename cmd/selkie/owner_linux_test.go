package main

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
)

// nobody is a user without files.
const nobody = 65534

// asNobody runs a function as another user of the machine. All else of this
// process stays root.
func asNobody(t *testing.T, do func() error) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root to be somebody else")
	}
	failed := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with this goroutine
		for _, id := range []uintptr{syscall.SYS_SETRESGID, syscall.SYS_SETRESUID} {
			if _, _, err := syscall.RawSyscall(id, nobody, nobody, nobody); err != 0 {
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

// openTemp returns a directory as /tmp: every user may make files in it.
func openTemp(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for at := dir; at != os.TempDir() && at != "/"; at = filepath.Dir(at) {
		chmod(t, at, 0o755)
	}
	return mkdir(t, filepath.Join(dir, "tmp"), 0o777|os.ModeSticky)
}

// trap makes the user nobody listen at a socket in a directory of its own, and returns what is sent
// there.
func trap(t *testing.T, dir, name string) *strings.Builder {
	t.Helper()
	var l net.Listener
	asNobody(t, func() (err error) {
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

func TestDirectoryOfAnotherUserIsNotTaken(t *testing.T) {
	temp, run := openTemp(t), t.TempDir()
	theirs := filepath.Join(temp, "selkie-0")
	asNobody(t, func() error { return os.Mkdir(theirs, 0o700) })
	m := machine{user: 0, run: run, temp: []string{temp}}
	if dir, err := m.take(); err != nil || dir != filepath.Join(run, "selkie") {
		t.Errorf("got %s, %v", dir, err)
	}
	// Other users have no other directory.
	if err := os.Chown(filepath.Join(run, "selkie"), nobody, nobody); err != nil {
		t.Fatal(err)
	}
	m.run = filepath.Join(run, "selkie") + "/none\x00"
	_, err := m.take()
	wantError(t, "taking", err, theirs+" (belongs to user nobody)")
	wantError(t, "taking", err, "name a socket with --admin")
}

func TestAgentsOfOtherUsersAreFoundByRootAlone(t *testing.T) {
	temp := openTemp(t)
	m := machine{user: 0, run: t.TempDir(), temp: []string{temp}}
	trap(t, filepath.Join(temp, "selkie-0"), "1.sock") // as if it were ours
	s := m.look("*.sock")
	if len(s.agents) != 0 || !strings.Contains(strings.Join(s.looked, " "), "selkie-0 (belongs to user nobody)") {
		t.Errorf("found %v, looked in %q", s.agents, s.looked)
	}
	trap(t, filepath.Join(temp, "selkie-65534"), "2.sock")
	if s := m.look("*.sock"); len(s.agents) != 1 || s.other != "nobody" {
		t.Errorf("found %v of %q, looked in %q", s.agents, s.other, s.looked)
	}
	// With another one root has to choose.
	trap(t, filepath.Join(temp, "selkie-65534"), "3.sock")
	if s := m.look("*.sock"); len(s.agents) != 2 {
		t.Errorf("found %v", s.agents)
	}
	m.user = 1000
	if s := m.look("*.sock"); len(s.agents) != 0 {
		t.Errorf("another user found %v", s.agents)
	}
}

func TestKeysGoToChosenAgentsOnly(t *testing.T) {
	temp := openTemp(t)
	service := filepath.Join(t.TempDir(), "service")
	asNobody(t, func() error { return nil }) // or skip
	if err := os.Chown(mkdir(t, service, 0o755), nobody, nobody); err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct {
		dir    string
		chosen bool
		want   string
	}{
		{filepath.Join(temp, "selkie-65534"), false, "runs as user nobody: it gets no key unless you name that socket with --admin"},
		{filepath.Join(temp, "selkie-0"), true, "runs as user nobody, and gets no key: every user can write to the directory of"},
		{service, false, "it gets no key unless"},
		{service, true, ""},
	} {
		name := socketName(uint16(i))
		trap(t, c.dir, name)
		agent := newRemote(endpoint{"unix", filepath.Join(c.dir, name)}.String())
		agent.chosen, agent.secret = c.chosen, true
		conn, err := agent.connect(t.Context(), "", "")
		wantError(t, c.dir, err, c.want)
		if err == nil {
			conn.Close()
		}
	}
}

func TestAddedKeyIsNotSentIntoATrap(t *testing.T) {
	temp := openTemp(t)
	key := filepath.Join(t.TempDir(), "new")
	newKeyFile(t, key, 0o600)
	got := trap(t, filepath.Join(temp, "selkie-0"), "1.sock")
	var said bytes.Buffer
	a := &app{in: strings.NewReader(""), out: &said, err: &said}
	if code := a.run([]string{"keys", "add", key, "--admin", filepath.Join(temp, "selkie-0", "1.sock")}); code != exit.Failed || !strings.Contains(said.String(), "gets no key") {
		t.Errorf("exit code %d: %s", code, said.String())
	}
	if got.Len() > 0 {
		t.Errorf("it sent %q", got)
	}
}

// A service may use a key file of another user, but not replace it.
func TestKeyFilesOfOthersAreNotWritten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	newKeyFile(t, path, 0o640)
	if err := os.Chown(path, nobody, nobody); err != nil {
		t.Skip(err)
	}
	f, err := readKeyFile(path, false)
	if err != nil {
		t.Fatal(err)
	}
	wantError(t, "writing", f.write(), "belongs to user nobody")
}
