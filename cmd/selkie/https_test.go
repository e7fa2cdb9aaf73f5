package main

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

// loopbackCertificate issues a certificate for a server at 127.0.0.1. It is valid for two hours
// around the moment that is shift from now.
func loopbackCertificate(ca *certtest.Cert, shift time.Duration) *certtest.Cert {
	return ca.Issue(x509.Certificate{
		Subject:     pkix.Name{CommonName: "agent"},
		NotBefore:   time.Now().Add(shift - time.Hour),
		NotAfter:    time.Now().Add(shift + time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	})
}

// serveNoMembers returns the address of a server that closes each connection after an empty list.
// It uses TLS unless own is nil.
func serveNoMembers(t *testing.T, own *certtest.Cert) string {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close")
		server.Answer(w, []selkie.Member{})
	}))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	t.Cleanup(s.Close)
	if own == nil {
		s.Start()
	} else {
		s.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{own.Raw}, PrivateKey: own.Key}}}
		s.StartTLS()
	}
	return s.Listener.Addr().String()
}

func TestCommandsExplainAFailedHandshake(t *testing.T) {
	ca := certtest.NewCA("ca")
	t.Setenv(caVariable, clitest.PrivateFile(t, "ca", ca.PEM()))
	for want, own := range map[string]*certtest.Cert{
		"unknown CA: name the file":                  loopbackCertificate(certtest.NewCA("other"), 0),
		"for members.example.com, not for 127.0.0.1": ca.Issue(certtest.Member()),
		"expired at":       loopbackCertificate(ca, -2*time.Hour),
		"not valid before": loopbackCertificate(ca, 2*time.Hour),
		"write http://":    nil,
	} {
		a := &app{admin: "https://" + serveNoMembers(t, own), err: io.Discard}
		_, err := a.members(t.Context())
		clitest.WantError(t, "the error", err, want)
		assert.Equal(t, "the exit code", a.code(err, true), exit.Unreachable)
	}
	_, err := (&app{admin: "http://" + serveNoMembers(t, loopbackCertificate(ca, 0))}).members(t.Context())
	clitest.WantError(t, "plain HTTP", err, "write https://")
}

func TestEachConnectionRereadsTheCAsAndKeepsTheLastGoodOnes(t *testing.T) {
	ca, other := certtest.NewCA("ca"), certtest.NewCA("other")
	a := &app{admin: "https://" + serveNoMembers(t, loopbackCertificate(ca, 0)), caFile: clitest.PrivateFile(t, "ca", nil)}
	for i, step := range []struct {
		content   []byte
		isTrusted bool
	}{{nil, false}, {other.PEM(), false}, {ca.PEM(), true}, {nil, true}, {append(other.PEM(), ca.PEM()[:100]...), true}, {other.PEM(), false}} {
		assert.Must(t, os.WriteFile(a.caFile, step.content, 0o600))
		agenttest.Eventually(t, clitest.WaitLimit, func() error { // A connection does not wait long for the disk.
			if _, err := a.members(t.Context()); (err == nil) != step.isTrusted {
				return fmt.Errorf("step %d: %v", i, err)
			}
			return nil
		})
	}
}

func TestCheckOfTheSettingsNamesEachMistakeOfHTTPS(t *testing.T) {
	t.Setenv(socket.TokenVariable, "token")
	ca := certtest.NewCA("ca")
	cert, key, _ := loopbackCertificate(ca, -2*time.Hour).Write(t.TempDir(), ca)
	nameless, otherKey, _ := ca.Write(t.TempDir(), ca)
	for _, c := range []struct {
		scheme, cert, key, want string
		code                    int
	}{
		{"https", "", "", "needs --admin-tls-cert and --admin-tls-key", exit.Usage},
		{"https", cert, "", "needs --admin-tls-key", exit.Usage},
		{"http", cert, key, "--admin-tls-cert needs --admin https://", exit.Usage},
		{"https", cert, otherKey, "does not match", exit.Usage},
		{"https", key, key, "has no certificate", exit.Usage},
		{"https", cert, key, "expired at", exit.Done},
		{"https", nameless, otherKey, "no subject alternative name", exit.Done},
	} {
		code, said := (&subject{t: t}).run("agent", "--check-config", "--bind", "127.0.0.1:0",
			"--admin", c.scheme+"://127.0.0.1:0", "--admin-tls-cert", c.cert, "--admin-tls-key", c.key)
		if code != c.code || !strings.Contains(said, c.want) {
			t.Errorf("%+v: exit code %d: %s", c, code, said)
		}
	}
}
