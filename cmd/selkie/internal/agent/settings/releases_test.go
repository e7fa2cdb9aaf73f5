package settings

import (
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

// releasesWithServices are the releases whose samples have services, TLS and a drain.
var releasesWithServices = []string{
	"8c47db0", "0f4ac4ff", "78efd21d", "5addad0a", "f488dd33", "10905273", "14a4973b", "70f9b73d", "99780154",
	"a3a61fe9", "1988818b",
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
		dns=127.0.0.1:27953 dns-domain=shop.internal dns-public=true `
	// The sample of 0.4 also uses the new forms of two older settings.
	const since04 = `strict-bootstrap=true check-option=[web.interval=5s,db.timeout=1s] metrics-token-file=metrics-token
		voters=[ann,bob,cat] may-vote=false lease-ttl=8s
		on-event=[true,"up,down:true"] tls-peer=members.example.com,dns-suffix:shop.example.com `
	const since05 = `use-hostname=true `
	// Release 0.6 has no new settings, but labels, several instances and more options of checks.
	const since06 = `service=[web=8080,db=192.0.2.1:5432,blue.api=8081,green.v2.api=8082]
		check=[web=http://127.0.0.1:27950/livez,db=exec=true,` +
		`api:8081=https://127.0.0.1:8081/,api:8082=https://127.0.0.1:8082/]
		check-option=[web.interval=5s,db.timeout=1s,db.standby=true,api.failures=4,` +
		`api:8081.skip-verify=true,api:8082.server-name=api.example.com,api:8082.ca-file=ca.crt] `
	const since09 = `admin=https://127.0.0.1:27950 admin-tls-cert=admin.crt admin-tls-key=admin.key
		read-token-file=read-token app-token-file=app-token log-changes=true
		check-option=[web.interval=5s,db.timeout=1s,db.standby=true,api.failures=4,` +
		`api:8081.skip-verify=true,api:8082.server-name=api.example.com,api:8082.ca-file=ca.crt,` +
		`db.failover=10s,db.start-time=2m] `
	const since012 = `forwarded-port=[8080,8081]`
	for release, all := range map[string]string{
		"b2bd704":  both,
		"dc9418c":  both + since02,
		"8c47db0":  both + since02 + since03,
		"0f4ac4ff": both + since02 + since03 + since04,
		"78efd21d": both + since02 + since03 + since04 + since05,
		"5addad0a": both + since02 + since03 + since04 + since05 + since06,
		"f488dd33": both + since02 + since03 + since04 + since05 + since06,
		"10905273": both + since02 + since03 + since04 + since05 + since06,
		"14a4973b": both + since02 + since03 + since04 + since05 + since06 + since09,
		"70f9b73d": both + since02 + since03 + since04 + since05 + since06 + since09,
		"99780154": both + since02 + since03 + since04 + since05 + since06 + since09,
		"a3a61fe9": both + since02 + since03 + since04 + since05 + since06 + since09 + since012,
		"1988818b": both + since02 + since03 + since04 + since05 + since06 + since09 + since012,
	} {
		s, err := load(t, nil, nil, string(clitest.ReleasedFile(t, release, "agent.toml")))
		if err != nil {
			t.Fatal(err)
		}
		values := make(map[string]string)
		for setting := range strings.FieldsSeq(all) {
			name, value, _ := strings.Cut(setting, "=")
			values[name] = value
		}
		for name, want := range values {
			if got := s.flags.Lookup(name).Value.String(); got != want {
				t.Errorf("%s: %s is %q, want %q", release, name, got, want)
			}
		}
	}
}

func TestReleasedConfigFileWithServicesAndTLSIsValid(t *testing.T) {
	for _, release := range releasesWithServices {
		t.Run(release, func(t *testing.T) { wantValidConfig(t, release) })
	}
}

// wantValidConfig validates the settings of a release.
func wantValidConfig(t *testing.T, release string) {
	config, keys := clitest.ReleasedFile(t, release, "agent.toml"), clitest.ReleasedFile(t, release, "keys")
	ca := certtest.NewCA("shop")
	template := certtest.Member()
	template.DNSNames = []string{"members.example.com"}
	member := ca.Issue(template)
	t.Chdir(t.TempDir())
	for name, text := range map[string][]byte{
		"keys": keys, "token": []byte("secret"), "metrics-token": []byte("another"),
		"tls.crt": member.PEM(), "tls.key": member.KeyPEM(), "ca.crt": ca.PEM(),
		"read-token": []byte("third"), "app-token": []byte("fourth"),
		"admin.crt": member.PEM(), "admin.key": member.KeyPEM(),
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
	addrs := make(map[string]netip.AddrPort)
	for _, s := range p.offers.Unchecked() {
		addrs[s.Name] = s.Addr
	}
	if p.tcp.TLS == nil || addrs["web"].Port() != 8080 || addrs["db"].String() != "192.0.2.1:5432" {
		t.Errorf("TLS is on: %t; offers: %v", p.tcp.TLS != nil, p.offers)
	}
}

func TestReleasedDrainOpens(t *testing.T) {
	for _, release := range releasesWithServices {
		dir := filepath.Dir(clitest.PrivateFile(t, "drain", clitest.ReleasedFile(t, release, "drain")))
		var p Plan
		err := newValidator(&Settings{dataDir: dir}, slog.New(slog.DiscardHandler)).savedDrain(t.Context(), &p)
		if want := "new disk, back at 12:00"; err != nil || p.node.Drained != want {
			t.Errorf("%s: got %q, %v, want %q", release, p.node.Drained, err, want)
		}
	}
}

func TestReleasedDrainOfAServiceOpens(t *testing.T) {
	for _, release := range releasesWithServices[1:] { // Release 0.3 drains only whole members.
		dir := filepath.Dir(clitest.PrivateFile(t, "drain-web", clitest.ReleasedFile(t, release, "drain-web")))
		var p Plan
		assert.Must(t, newValidator(&Settings{dataDir: dir}, slog.New(slog.DiscardHandler)).savedServiceDrains(t.Context(), &p))
		assert.Equal(t, "drained services of "+release, p.drainedServices, map[string]string{"web": "new version"})
	}
}
