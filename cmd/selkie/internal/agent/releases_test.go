package agent

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/explain"
)

func releasedFile(t *testing.T, release, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "releases", release, name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestReleasedKeyFilesOpen(t *testing.T) {
	for release, ids := range map[string][]string{
		"b2bd704": {"66cc55a9", "57ce3552", "cf8058a5"},
		"dc9418c": {"7b154a1d", "22918213", "ae1f4088"},
	} {
		text := releasedFile(t, release, "keys")
		f, err := readKeyFile(clitest.PrivateFile(t, "keys", text), false)
		if err != nil {
			t.Fatal(err)
		}
		for day, want := range map[int][]string{26: ids, 27: ids[:2]} { // the last key is retired
			keys, _ := f.accepted(time.Date(2026, 12, day, 0, 0, 0, 0, time.UTC))
			var got []string
			for _, key := range keys {
				got = append(got, key.ID().String())
			}
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%s, day %d: keys %v, want %v", release, day, got, want)
			}
		}
		if !bytes.Equal(f.text(), text) {
			t.Errorf("%s: written back as %s", release, f.text())
		}
	}
}

func TestReleasedConfigFilesOpen(t *testing.T) {
	const both = `bind=127.0.0.1:27946 advertise=127.0.0.1 cluster=shop name=ann profile=local wire=compact
		join=[127.0.0.1:27947,127.0.0.1:27948] insecure=false key-file=keys data-dir=data
		admin=http://127.0.0.1:27950 admin-token-file=token leave-timeout=7s log-level=warn log-format=json
		on-event=[true] tag=zone=a `
	for release, all := range map[string]string{
		"b2bd704": both,
		"dc9418c": both + `on-query=uptime allow-readable-secrets=true longest-pause=2s max-packet=1200
			probe-period=300ms probe-rtt=100ms suspicion=3`,
	} {
		s, err := load(t, nil, nil, string(releasedFile(t, release, "agent.toml")))
		if err != nil {
			t.Fatal(err)
		}
		for setting := range strings.FieldsSeq(all) {
			name, want, _ := strings.Cut(setting, "=")
			if got := s.flags.Lookup(name).Value.String(); got != want {
				t.Errorf("%s: %s is %q, want %q", release, name, got, want)
			}
		}
	}
}

func TestReleasedHistoryOpens(t *testing.T) {
	file := releasedFile(t, "dc9418c", "history")
	dir := filepath.Dir(clitest.PrivateFile(t, "history", file))
	if err := checkHistory(dir); err != nil {
		t.Fatal(err)
	}
	var h explain.History
	keepHistory(&h, dir, slog.New(slog.DiscardHandler))()
	scene := h.Scene(time.Date(2026, 12, 26, 0, 0, 0, 0, time.UTC), nil)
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
