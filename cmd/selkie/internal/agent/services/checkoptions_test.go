package services

import (
	"crypto/x509"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

func offersWith(t *testing.T, target string, options ...string) (Offers, error) {
	t.Helper()
	offers, err := ParseOffers([]string{"web=1", "db=2"})
	assert.Must(t, errors.Join(err, AddChecks(offers, []string{"web=" + target})))
	return offers, AddCheckOptions(offers, options)
}

func TestWrongCheckOptionsAreExplained(t *testing.T) {
	for options, want := range map[string]string{
		"timeout=5s":                    "is not NAME.KEY=VALUE",
		"web.timeout":                   "is not NAME.KEY=VALUE",
		"db.timeout=5s":                 "no such service has a health check",
		"web.timeout=5":                 "a duration from 10ms to 24h",
		"web.interval=0s":               "a duration from 10ms to 24h",
		"web.timeout=1s web.timeout=2s": "has web.timeout twice",
		"web.sni=a":                     "the options are",
		"web.server-name=":              "a host name without a port",
		"web.server-name=a:443":         "a host name without a port",
		"web.server-name=https://a":     "a host name without a port",
		"web.ca-file=checkoptions.go":   "no certificate in PEM format",
		"web.ca-file=missing":           "missing",
	} {
		_, err := offersWith(t, "https://127.0.0.1/", strings.Fields(options)...)
		clitest.WantError(t, options, err, want)
	}
	_, err := offersWith(t, "http://127.0.0.1/", "web.ca-file=ca.crt")
	clitest.WantError(t, "a CA without TLS", err, "only an https:// check")
	_, err = offersWith(t, "tcp://127.0.0.1:1", "web.server-name=a")
	clitest.WantError(t, "a name without HTTP", err, "only an http://")
}

func TestHTTPSCheckUsesItsServerNameAndCA(t *testing.T) {
	ca, file := certtest.NewCA("private"), filepath.Join(t.TempDir(), "ca.crt")
	assert.Must(t, os.WriteFile(file, ca.PEM(), 0o600))
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.Host, "web.example:") || r.TLS.ServerName != "web.example" {
			w.WriteHeader(http.StatusMisdirectedRequest)
		}
	}))
	template := certtest.Member()
	template.DNSNames, template.IPAddresses, template.ExtKeyUsage = []string{"web.example"}, nil, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	server.TLS = ca.Issue(template).Config()
	server.TLS.ClientAuth = 0
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	defer server.Close()
	name, roots := "web.server-name=web.example", "web.ca-file="+file
	for _, c := range []struct {
		options []string
		want    string
	}{{[]string{name}, "certificate not accepted"}, {[]string{roots}, "certificate not accepted"}, {[]string{name, roots}, ""}} {
		offers, err := offersWith(t, server.URL, c.options...)
		assert.Must(t, err)
		assert.Equal(t, strings.Join(c.options, " "), offers["web"].check.Run(t.Context()).Failure, c.want)
	}
}

func TestACheckHasItsOwnIntervalAndTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newCheckBench(t)
		configure := func(options ...string) {
			offers, err := offersWith(t, "exec=a", options...)
			assert.Must(t, errors.Join(err, b.configure(offers, 2*time.Second)))
		}
		configure("web.interval=1m", "web.timeout=1s")
		b.after(90*time.Second, "db:2, web:1")
		assert.Equal(t, "runs", b.failWith("timeout"), 2)
		b.after(32*time.Second+time.Second/2, "db:2, web:1")
		b.after(time.Second, "db:2, web:1 timeout")

		configure("web.timeout=10s") // which is longer than the interval
		b.after(35*time.Second, "db:2, web:1 timeout")
		assert.Equal(t, "runs", b.failWith("timeout"), 8)
	})
}

func TestFailoverTakesADurationOrOff(t *testing.T) {
	for value, isValid := range map[string]bool{"off": true, "10s": true, "0": false, "never": false} {
		err := new(offer).setOption("failover", value)
		assert.Equal(t, "failover="+value+" is valid", err == nil, isValid)
	}
}
