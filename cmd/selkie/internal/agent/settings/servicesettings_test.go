package settings

import (
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/services"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/tokens"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// planOf returns what --check-config makes of a command line, an environment and a file.
func planOf(t *testing.T, args string, env map[string]string, file string) (*Plan, error) {
	t.Helper()
	set, err := load(t, strings.Fields(args), env, file)
	if err != nil {
		return nil, err
	}
	return newValidator(set, slog.New(slog.DiscardHandler)).validateAhead(t.Context())
}

func TestServicesAreTheSameFromEverySource(t *testing.T) {
	want, err := services.ParseOffers([]string{"web=80", "db=[::1]:5432", "cache=:1"})
	assert.Must(t, err)
	assert.Must(t, services.AddChecks(want, []string{"web=http://127.0.0.1/?a=1,b=2", "db=tcp://[::1]:5432", "cache=exec=a,b=c"}))
	for source, c := range map[string]struct {
		args, file string
		env        map[string]string
	}{
		"flags": {args: "--service web=80 --service db=[::1]:5432 --service cache=:1 " +
			"--check web=http://127.0.0.1/?a=1,b=2 --check db=tcp://[::1]:5432 --check cache=exec=a,b=c"},
		"variables": {env: map[string]string{
			"SELKIE_SERVICE": "\"web=80, db=[::1]:5432,cache=1\"\r",
			"SELKIE_CHECK":   "cache=exec=a,b=c, web=HTTP://127.0.0.1/?a=1,b=2\r\ndb=tcp://[::1]:5432/",
		}},
		"file": {file: `service = ["web = 80", "db=[::1]:5432", "cache=1"]
check = ["web=http://127.0.0.1/?a=1,b=2", "db = tcp://[::1]:5432", "cache=EXEC= a,b=c"]
[tags]
service = "shop"`},
	} {
		p, err := planOf(t, c.args, c.env, c.file)
		if err != nil || !reflect.DeepEqual(p.offers, want) || len(p.set.warnings) > 0 {
			t.Errorf("%s: %+v, %v", source, p, err)
		}
	}
}

func TestForwardedPortsAreTheSameFromEverySource(t *testing.T) {
	for source, c := range map[string]struct {
		args, file string
		env        map[string]string
	}{
		"flags":     {args: "--forwarded-port 80 --forwarded-port 5432"},
		"variables": {env: map[string]string{"SELKIE_FORWARDED_PORT": "80, 5432"}},
		"file":      {file: `forwarded-port = [80, "5432"]`},
	} {
		p, err := planOf(t, c.args, c.env, c.file)
		assert.Must(t, err)
		assert.Equal(t, source, p.Services(nil).ForwardedPorts, []uint16{80, 5432})
	}
}

func TestWrongServiceOrCheckIsRefusedWithItsSetting(t *testing.T) {
	const web = "--service web=80 "
	for args, want := range map[string]string{
		"--forwarded-port 0":                       `--forwarded-port "0" is not a port`,
		"--forwarded-port 65536":                   `--forwarded-port "65536" is not a port`,
		"--service web":                            `--service "web" is not NAME=PORT`,
		"--service Web=80":                         `--service "Web" is not a valid service name`,
		"--service =80":                            `--service "" is not a valid service name`,
		"--service web=":                           `--service "web=": the port must be from 1`,
		"--service web=0":                          `--service "web=0": the port must be from 1`,
		"--service web=65536":                      `--service "web=65536": the port must be from 1`,
		"--service web=-1":                         `--service "web=-1": the port must be from 1`,
		"--service web=localhost:80":               `--service "web=localhost:80": the address must be`,
		"--service web=224.0.0.1:80":               "multicast",
		"--service web=80,db=81":                   `--service "web=80,db=81"`,
		web + web:                                  "--service has web:80 twice",
		web + "--wire foca":                        "--service: packets of foca",
		web + "--tag selkie.drained=x":             `--tag: the tag "selkie.drained" belongs to`,
		"--check web=exec=true":                    `--check is for "web", and there is no such service`,
		web + "--check http://u:secret@h/?a=1":     "--check must be NAME=TARGET",
		web + "--check mysql;-psecret=y":           "--check must be NAME=TARGET",
		web + "--check web=exec=a --check web=":    "--check has web twice",
		web + "--check web=exec=":                  "--check of web: exec= needs a command",
		web + "--check web=ftp://u:secret@h":       "--check of web: the target must begin with",
		web + "--check web=http://u:secret@h:x":    "--check of web: the target is not a valid URL",
		web + "--check web=http://h:99999":         "--check of web: the target needs a host",
		web + "--check web=http://:80":             "--check of web: the target needs a host",
		web + "--check web=http":                   "--check of web: the target",
		web + "--check web=tcp://h":                "--check of web: the target must be tcp://HOST:PORT",
		web + "--check web=tcp://h:1/healthz":      "--check of web: the target must be tcp://HOST:PORT",
		"--check-interval 0s":                      "--check-interval must be from",
		"--drain-time -1s":                         "--drain-time must be from",
		"--drain-time 1s --wire foca":              "--drain-time: packets of foca",
		"--dns 127.0.0.1":                          `--dns "127.0.0.1" is not host:port`,
		"--dns 8653":                               `--dns "8653" is not host:port`,
		"--dns 127.0.0.1:x":                        `--dns "127.0.0.1:x"`,
		"--dns 0.0.0.0:8653":                       "add --dns-public",
		"--dns 127.0.0.1:7946":                     "--dns: members use 127.0.0.1:7946",
		"--dns 192.0.2.99:53 --dns-public":         "--dns 192.0.2.99:53: no interface",
		"--dns-domain a..b":                        "--dns-domain: ",
		"--dns 0.0.0.0:8653 --dns-public":          "",
		"--tag selkie.service.web=192.0.2.99:8080": "",
	} {
		_, err := planOf(t, args, nil, "")
		if clitest.WantError(t, args, err, want); strings.Contains(fmt.Sprint(err), "secret") {
			t.Errorf("the error has the password: %v", err)
		}
	}
	_, err := planOf(t, web+"--tag a="+strings.Repeat("x", selkie.MaxMetadata-20), nil, "")
	clitest.WantError(t, "large tags", err, "--service: name and tags take")
	_, err = planOf(t, "", map[string]string{"SELKIE_SERVICE": "web=x"}, "")
	clitest.WantError(t, "a variable", err, `SELKIE_SERVICE "web=x"`)
}

func FuzzOffers(f *testing.F) {
	f.Add("web=80, db=[::1]:5432", "web=https://u:p@h:1/a?b,c=d,db=tcp://h:1")
	f.Add("a=:1", "a=exec=b,c")
	f.Fuzz(func(t *testing.T, addrs, checks string) {
		offers, err := services.ParseOffers(splitServices(addrs))
		if err != nil || services.AddChecks(offers, splitChecks(checks)) != nil {
			return
		}
		for _, s := range offers.Unchecked() {
			if _, _, ok := servicetag.Parse(s.Name, servicetag.Format(s.Addr, ""), netip.IPv6Loopback()); !ok {
				t.Errorf("others would skip %s at %v", s.Name, s.Addr)
			}
		}
	})
}

func TestStartTimeWithoutEffectGetsAWarning(t *testing.T) {
	for options, want := range map[string]int{
		`"db.failover=2s"`: 1, `"db.standby=true"`: 1, `"db.standby=true", "db.failover=9s"`: 1, `"db.standby=true", "db.failover=2s"`: 0,
		`"db.standby=true", "db.failover=off"`: 1,
	} {
		config := fmt.Sprintf("service = ['db=5432']\ncheck = ['db=exec=true']\ncheck-option = ['db.start-time=5s', %s]", options)
		started, err := planOf(t, "", nil, "")
		assert.Must(t, err)
		set, err := load(t, nil, nil, config)
		assert.Must(t, err)
		reload, err := set.Revalidate(t.Context(), started, started, tokens.ByRole{}, slog.New(slog.DiscardHandler))
		assert.Must(t, err)
		warnings := reload.Report(Applied{}).Warnings
		assert.Equal(t, options, strings.Count(fmt.Sprint(warnings), "db.start-time has no effect"), want)
	}
}
