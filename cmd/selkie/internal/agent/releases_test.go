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
	"github.com/selkie-go/selkie/internal/dev/certtest"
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
		"8c47db0": {"727a8d09", "61b545c3", "a2de6bce"},
	} {
		text := releasedFile(t, release, "keys")
		f, err := readKeyFile(clitest.PrivateFile(t, "keys", text), false)
		if err != nil {
			t.Fatal(err)
		}
		for day, want := range map[int][]string{26: ids, 28: ids[:2]} { // the last key is retired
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
	const since02 = `on-query=uptime allow-readable-secrets=true longest-pause=2s max-packet=1200
		probe-period=300ms probe-rtt=100ms suspicion=3 `
	const since03 = `restart-grace=150ms ignore-refusals=true transport=tcp tls-cert=tls.crt tls-key=tls.key
		tls-ca=ca.crt tls-peer=members.example.com service=[web=8080,db=192.0.2.1:5432]
		check=[web=http://127.0.0.1:27950/livez,db=exec=true] check-interval=3s drain-time=1s
		dns=127.0.0.1:27953 dns-domain=shop.internal dns-public=true`
	for release, all := range map[string]string{
		"b2bd704": both,
		"dc9418c": both + since02,
		"8c47db0": both + since02 + since03,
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

func TestReleasedConfigFileWithServicesAndTLSIsValid(t *testing.T) {
	config, keys := releasedFile(t, "8c47db0", "agent.toml"), releasedFile(t, "8c47db0", "keys")
	ca := certtest.NewCA("shop")
	template := certtest.Member()
	template.DNSNames = []string{"members.example.com"}
	member := ca.Issue(template)
	t.Chdir(t.TempDir())
	for name, text := range map[string][]byte{
		"keys": keys, "token": []byte("secret"), "tls.crt": member.PEM(), "tls.key": member.KeyPEM(), "ca.crt": ca.PEM(),
	} {
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, err := load(t, nil, nil, string(config))
	if err != nil {
		t.Fatal(err)
	}
	p, err := newValidator(s, slog.New(slog.DiscardHandler)).validate(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if p.tcp.TLS == nil || p.offers["web"].addr.Port() != 8080 || p.offers["db"].addr.String() != "192.0.2.1:5432" {
		t.Errorf("TLS is on: %t; offers: %v", p.tcp.TLS != nil, p.offers)
	}
}

func TestReleasedDrainOpens(t *testing.T) {
	dir := filepath.Dir(clitest.PrivateFile(t, "drain", releasedFile(t, "8c47db0", "drain")))
	var p plan
	err := newValidator(&settings{dataDir: dir}, slog.New(slog.DiscardHandler)).savedDrain(t.Context(), &p)
	if want := "new disk, back at 12:00"; err != nil || p.node.Drained != want {
		t.Errorf("got %q, %v, want %q", p.node.Drained, err, want)
	}
}

func TestReleasedHistoryOpens(t *testing.T) {
	for _, release := range []string{"dc9418c", "8c47db0"} {
		t.Run(release, func(t *testing.T) { wantWholeHistory(t, releasedFile(t, release, "history")) })
	}
}

func wantWholeHistory(t *testing.T, file []byte) {
	dir := filepath.Dir(clitest.PrivateFile(t, "history", file))
	if err := checkHistory(dir); err != nil {
		t.Fatal(err)
	}
	var h explain.History
	keepHistory(&h, dir, slog.New(slog.DiscardHandler))()
	scene := h.Scene(time.Date(2026, 12, 27, 0, 0, 0, 0, time.UTC), nil)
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
