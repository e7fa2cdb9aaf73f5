package durable

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// lockVariable has a process of this test lock the file that it names, and wait.
const lockVariable = "SELKIE_TEST_LOCK"

func TestMain(m *testing.M) {
	if path := os.Getenv(lockVariable); path != "" {
		held, err := Lock(path)
		if err != nil {
			os.Exit(1)
		}
		os.Stdout.WriteString("locked\n")
		_, _ = os.Stdin.Read(make([]byte, 1)) // The runtime would end an empty select as a deadlock.
		_ = held.Close()
		return
	}
	os.Exit(m.Run())
}

func TestLockIsForOne(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	first, err := Lock(path)
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip("there are no locks here")
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Lock(path); !errors.Is(err, ErrLocked) {
		t.Errorf("the same process again: %v", err)
	}
	if err := first.Close(); err != nil {
		t.Error(err)
	}

	other := exec.Command(os.Args[0])
	other.Env = append(os.Environ(), lockVariable+"="+path)
	out, err := other.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := other.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	if _, err := Lock(path); !errors.Is(err, ErrLocked) {
		t.Errorf("another process has it: %v", err)
	}
	other.Process.Kill()
	other.Wait()
	again, err := Lock(path)
	if err != nil {
		t.Fatalf("the other process was killed: %v", err)
	}
	again.Close()
}

func TestLockDoesNotKeepItsDirectoryFromBeingCopied(t *testing.T) {
	dir := t.TempDir()
	held, err := Lock(filepath.Join(dir, "lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	if err := os.CopyFS(t.TempDir(), os.DirFS(dir)); err != nil {
		t.Error(err)
	}
}
