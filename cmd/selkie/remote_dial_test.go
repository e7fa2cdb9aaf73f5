package main

import (
	"context"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/admintls"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// callSlowly sends a request whose connection attempt and TLS handshake each begin with a delay.
func callSlowly(ctx context.Context, c *client.Client, connecting, handshake time.Duration) error {
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		ConnectStart: func(_, _ string) { time.Sleep(connecting) },
		ConnectDone:  func(_, _ string, _ error) { time.Sleep(handshake) },
	})
	return c.Call(ctx, http.MethodGet, "/readyz", nil, nil)
}

func TestConnectionAttemptEndsAfterFifteenSecondsNotCountingTheHandshake(t *testing.T) {
	closing := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close")
	})
	plain := httptest.NewServer(closing)
	defer plain.Close()
	secure := httptest.NewTLSServer(closing)
	defer secure.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	roots, err := admintls.LoadRoots(clitest.PrivateFile(t, "ca.pem", ca))
	assert.Must(t, err)
	library, err := client.New(plain.URL, client.Options{})
	assert.Must(t, err)
	synctest.Test(t, func(t *testing.T) {
		for name, c := range map[string]*client.Client{
			"package client":     library,
			"a command":          remoteWith(plain.URL, "", "", nil).Client,
			"a command with CAs": remoteWith(secure.URL, "", "", roots).Client,
		} {
			assert.Must(t, callSlowly(t.Context(), c, 10*time.Second, 40*time.Second))
			err := callSlowly(t.Context(), c, 16*time.Second, 0)
			assert.Equal(t, "a timeout of "+name, os.IsTimeout(err), true)
		}
	})
}
