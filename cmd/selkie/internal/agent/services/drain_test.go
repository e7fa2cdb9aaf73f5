package services

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/transport/mem"
)

func newTestDrainer(t *testing.T, dir string) *drainer {
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1")
	return &drainer{node: node, file: newDrainFile(dir), recheck: func() {}, log: slog.New(slog.DiscardHandler)}
}

func wantDrained(t *testing.T, d *drainer, want string) {
	t.Helper()
	if reason, ok := d.node.Self().Drained(); !ok || reason != want {
		t.Errorf("drained: %v, with %q; want %q", ok, reason, want)
	}
}

func TestSavedDrainIsReadBack(t *testing.T) {
	dir := t.TempDir()
	d := newTestDrainer(t, dir)
	startsWith := func(want string) {
		t.Helper()
		if reason, err := ReadDrain(dir, d.log.Warn); err != nil || reason != want {
			t.Fatalf("got %q, %v; want %q", reason, err, want)
		}
	}
	for reason, want := range map[string]string{"new\nkernel": "new\nkernel", "": "drained before its restart"} {
		if isSaved, err := d.Drain(reason); !isSaved || err != nil {
			t.Fatal(isSaved, err)
		}
		startsWith(want)
	}
	clitest.WantError(t, "damage", os.WriteFile(d.file.path, nil, 0o600), "")
	startsWith("drained before its restart")
	for range 2 {
		clitest.WantError(t, "resume", d.Resume(), "")
		startsWith("")
	}
	clitest.WantError(t, "the end", d.drainToEnd(), "")
	wantDrained(t, d, "shutting down")
	startsWith("")
}

func TestAgentStaysDrainedAndSaysSoIfTheDiskFails(t *testing.T) {
	dir := t.TempDir()
	d := newTestDrainer(t, dir)
	for _, name := range []string{"drain", "drain.ended"} { // no file can take their place
		clitest.WantError(t, name, os.MkdirAll(filepath.Join(dir, name, "x"), 0o700), "")
	}
	_, err := d.Drain("a")
	clitest.WantError(t, "drain", err, "drained, but not saved")
	clitest.WantError(t, "resume", d.Resume(), "not resumed")
	wantDrained(t, d, "a")
}

func TestResumeFailsWhileTheDirectoryIsMissing(t *testing.T) {
	d := newTestDrainer(t, filepath.Join(t.TempDir(), "unmounted"))
	clitest.WantError(t, "drain", d.node.Drain("a"), "")
	clitest.WantError(t, "resume", d.Resume(), "not resumed")
	wantDrained(t, d, "a")
}

func TestAgentWithFullTagsIsDrainedAtTheEnd(t *testing.T) {
	d := newTestDrainer(t, "")
	node := d.node.(*selkie.Node)
	clitest.WantError(t, "offer", node.Offer(selkie.Service{Name: "web", Addr: node.Self().Addr()}), "")
	clitest.WantError(t, "tag", node.SetTag("a", strings.Repeat("x", selkie.MaxMetadata-60)), "")
	clitest.WantError(t, "the end", d.drainToEnd(), "")
	wantDrained(t, d, "shutting down")
	if left := nodetest.Usable(node, "web"); len(left) > 0 {
		t.Error(left)
	}
}

func TestDiskThatHangsDelaysNeitherTheDrainNorTheEnd(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		d, hang, began := newTestDrainer(t, dir), make(chan error), time.Now()
		defer close(hang)
		failed := make(chan error)
		go func() { failed <- d.file.change(func() error { return <-hang }) }()
		synctest.Wait()
		go func() {
			_, err := d.Drain("a")
			failed <- err
		}()
		synctest.Wait()
		if err := d.drainToEnd(); err != nil || time.Since(began) > 0 {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
		wantDrained(t, d, "a")
		for range 2 {
			clitest.WantError(t, "a write", <-failed, "did not answer within 5s")
		}
	})
}

func TestAgentThatHasLeftKeepsItsSavedDrain(t *testing.T) {
	d := newTestDrainer(t, t.TempDir())
	_, err := d.Drain("a")
	clitest.WantError(t, "drain", err, "")
	clitest.WantError(t, "leave", d.node.(*selkie.Node).Leave(t.Context()), "")
	clitest.WantError(t, "resume", d.Resume(), "shutting down")
	_, err = os.Stat(d.file.path)
	clitest.WantError(t, "the file", err, "")
	clitest.WantError(t, "the end", d.drainToEnd(), "")
}
