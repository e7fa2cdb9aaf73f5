//go:build unix

package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

func TestAgentServesHTTPSThroughRenewals(t *testing.T) {
	skipUnlessReal(t)
	dir := clitest.SocketDir(t)
	t.Setenv("XDG_RUNTIME_DIR", dir)
	t.Setenv(socket.TokenVariable, "token")
	ca := certtest.NewCA("ca")
	data, seen := filepath.Join(dir, "data"), filepath.Join(dir, "seen")
	// swap replaces both files at once, as Kubernetes does.
	swap := func(shift time.Duration) (cert, key string) {
		cert, key, _ = loopbackCertificate(ca, shift).Write(t.TempDir(), ca)
		assert.Must(t, os.Symlink(filepath.Dir(cert), data+".new"))
		assert.Must(t, os.Rename(data+".new", data))
		return filepath.Join(data, filepath.Base(cert)), filepath.Join(data, filepath.Base(key))
	}
	cert, key := swap(-2 * time.Hour)
	p := run(t, "a", "--admin", "https://127.0.0.1:0", "--admin-tls-cert", cert, "--admin-tls-key", key,
		"--log-changes", "--log-level", "debug", "--on-event", `printf %s "$SELKIE_ADMIN" >`+seen)
	p.AwaitMatch("event command succeeded")
	p.AwaitMatch("expired at")
	p.AwaitMatch("serving admin=https")

	ofHandler := newRemote(clitest.MustRead(t, seen))
	assert.Must(t, ofHandler.Call(t.Context(), http.MethodGet, "/readyz", nil, nil))
	assert.Must(t, ofHandler.Call(t.Context(), http.MethodPost, "/-/reload", nil, nil))
	p.AwaitMatch(fmt.Sprint("role=admin caller=uid:", os.Geteuid()))
	self, err := ofHandler.Self(t.Context())
	assert.Must(t, err)
	assert.Equal(t, "it has the problem", strings.Contains(fmt.Sprint(self.Problems), api.ProblemAdminCertificate), true)

	swap(0)
	p.AwaitMatch("endpoint has changed")
	a := &app{admin: agenttest.Part(t, p.Output(), `serving admin=(https\S+)`), caFile: clitest.PrivateFile(t, "ca", ca.PEM())}
	agent, err := a.dial()
	assert.Must(t, err)
	for batch, err := range agent.WatchMapBatches(t.Context(), "m") {
		assert.Must(t, err)
		if !batch.Snapshot {
			return
		}
		swap(time.Minute)
		p.AwaitMatch("(?s)endpoint has changed.*endpoint has changed")
		assert.Must(t, agent.Write(t.Context(), "m", client.Entry{Key: "k"}))
	}
	t.Error("the stream has ended")
}
