package history

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/explain"
)

func TestReleasedHistoryOpens(t *testing.T) {
	for release, day := range map[string]string{
		"dc9418c":  "2026-12-27",
		"8c47db0":  "2026-12-27",
		"0f4ac4ff": "2026-12-30",
		"78efd21d": "2027-01-01",
		"5addad0a": "2027-01-02",
		"f488dd33": "2027-01-02",
		"10905273": "2027-01-03",
		"14a4973b": "2027-01-03",
		"70f9b73d": "2027-01-04",
		"99780154": "2027-01-06",
		"a3a61fe9": "2027-01-09",
		"1988818b": "2027-01-11",
	} {
		soonAfter := clitest.ParseTime(t, day+" 00:00:00")
		t.Run(release, func(t *testing.T) { wantWholeHistory(t, clitest.ReleasedFile(t, release, "history"), soonAfter) })
	}
}

func TestReleasedHistoryHasTheTimeOfARemoval(t *testing.T) {
	dir := filepath.Dir(clitest.PrivateFile(t, "history", clitest.ReleasedFile(t, "f488dd33", "history")))
	var h explain.History
	stop := Keep(&h, dir, slog.New(slog.DiscardHandler))
	stop()
	why, _ := h.Scene(clitest.ParseTime(t, "2027-01-02 00:00:00"), nil).Why("eve")
	if len(why.Episodes) != 1 {
		t.Fatalf("want one episode of eve, got %+v", why)
	}
	want := clitest.ParseTime(t, "2027-01-01 22:11:04.022762768")
	assert.Equal(t, "the time of the removal", why.Episodes[0].Removed, want)
}

func wantWholeHistory(t *testing.T, file []byte, now time.Time) {
	dir := filepath.Dir(clitest.PrivateFile(t, "history", file))
	if err := Check(dir); err != nil {
		t.Fatal(err)
	}
	var h explain.History
	Keep(&h, dir, slog.New(slog.DiscardHandler))()
	scene := h.Scene(now, nil)
	for name, want := range map[string]string{"bob": "wrong silent 3 2", "cat": "down refused 3 0", "dan": "left silent 0 0"} {
		why, _ := scene.Why(name)
		if len(why.Episodes) != 1 {
			t.Fatalf("%s: %+v", name, why)
		}
		e := why.Episodes[0]
		if got := fmt.Sprintf("%s %s %d %d", e.Word, e.Proof, len(e.Accusers), e.Probe.Nacks); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	// Nothing is lost. Open episodes gain the note that the agent has restarted.
	saved, err := h.Save()
	if want := strings.Split(string(file), "\n")[1]; err != nil || strings.ReplaceAll(string(saved), `"gap":true,`, "") != want {
		t.Errorf("saved again as %s, %v", saved, err)
	}
}
