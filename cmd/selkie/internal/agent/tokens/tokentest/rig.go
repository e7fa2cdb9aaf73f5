// Package tokentest has the fixture of the tests about tokens, with or without a whole agent.
package tokentest

import (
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
)

// RefusalText is part of each log line about refused requests.
const RefusalText = "has refused requests because of their token"

// A Rig changes the token files of an API, and sends requests to it.
type Rig struct {
	T         *testing.T
	API       http.Handler // The test sets it.
	Log       *slog.Logger // The API's tokens must log to it.
	TokenPath string       // TokenPath is the file of the admin token.

	logged clitest.LockedLog
}

// New returns a rig whose file in a directory has the admin token "first".
func New(t *testing.T, dir string) *Rig {
	r := &Rig{T: t, TokenPath: filepath.Join(dir, "token")}
	r.Log = slog.New(slog.NewTextHandler(&r.logged, nil))
	r.Write(r.TokenPath, "first")
	return r
}

// Must ends the test after an error.
func (r *Rig) Must(err error) {
	r.T.Helper()
	if err != nil {
		r.T.Fatal(err)
	}
}

// Write writes a file that only its owner may read.
func (r *Rig) Write(path, text string) {
	r.T.Helper()
	r.Must(os.WriteFile(path, []byte(text), 0o600))
}

// Change writes the token file, and gives the agent the two seconds that it may take to notice.
func (r *Rig) Change(text string) {
	r.ChangeFile(r.TokenPath, text)
}

// Request sends a request without a body.
func (r *Rig) Request(method, path, token string) *httptest.ResponseRecorder {
	request, answer := httptest.NewRequestWithContext(r.T.Context(), method, "http://localhost"+path, nil), httptest.NewRecorder()
	request.Header.Set("Authorization", "Bearer "+token)
	r.API.ServeHTTP(answer, request)
	return answer
}

// WantOnly checks that one token gives access, and that some others and the empty one do not.
func (r *Rig) WantOnly(token string, refused ...string) {
	r.T.Helper()
	for _, other := range append(refused, "") {
		if code := r.Request(http.MethodGet, "/api/v1/self", other).Code; code != http.StatusUnauthorized {
			r.T.Errorf("token %q: status %d, want 401", other, code)
		}
	}
	if code := r.Request(http.MethodGet, "/api/v1/self", token).Code; code != http.StatusOK {
		r.T.Errorf("token %q: status %d, want 200", token, code)
	}
}

// WantLogged checks how often a text is in the log.
func (r *Rig) WantLogged(text string, count int) {
	r.T.Helper()
	synctest.Wait()
	if log := r.logged.String(); strings.Count(log, text) != count {
		r.T.Errorf("want %q %d times in the log:\n%s", text, count, log)
	}
}

// WantWarnings checks the number of warnings other than those about the test's own refused
// requests.
func (r *Rig) WantWarnings(count int) {
	r.T.Helper()
	synctest.Wait()
	r.WantLogged("level=WARN", count+strings.Count(r.logged.String(), RefusalText))
}

// ChangeFile writes a token file, and gives the agent time to notice.
func (r *Rig) ChangeFile(path, text string) {
	r.Write(path, text)
	synctest.Sleep(2 * time.Second)
}

// ReplaceWithDevice puts a link to a device in the place of a file.
func (r *Rig) ReplaceWithDevice(path string) {
	r.T.Helper()
	r.Must(os.Remove(path))
	r.Must(os.Symlink(os.DevNull, path))
}
