package agent

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// wantTokenProblems checks that the API, the web UI and the metrics report a problem for each of
// some files.
func (r *tokenRig) wantTokenProblems(token string, paths ...string) []client.Problem {
	r.T.Helper()
	var self client.Self
	r.Must(json.Unmarshal(r.Request(http.MethodGet, "/api/v1/self", token).Body.Bytes(), &self))
	if len(self.Problems) != len(paths) {
		r.T.Fatalf("got %v, want problems with %q", self.Problems, paths)
	}
	for i, p := range self.Problems {
		assert.Equal(r.T, "the kind", p.Kind, "token")
		clitest.WantTexts(r.T, p.Text, paths[i]+" ", "the previous token is still in force")
	}
	overview := r.Request(http.MethodGet, "/api/v1/overview", token).Body.String()
	assert.Equal(r.T, "the web UI shows it", strings.Contains(overview, "still in force"), len(paths) > 0)
	clitest.WantTexts(r.T, r.Request(http.MethodGet, "/metrics", token).Body.String(), fmt.Sprintf("\nselkie_problems{kind=\"token\"} %d\n", min(len(paths), 1)))
	return self.Problems
}

func TestUnusableTokenFileIsAProblemUntilItIsRepaired(t *testing.T) {
	withBothTokens(t, func(t *testing.T, r *tokenRig, metricsPath string) {
		r.wantTokenProblems("first")
		for _, file := range []struct{ path, own, other string }{{r.TokenPath, "first", "reader"}, {metricsPath, "reader", "first"}} {
			r.ChangeFile(file.path, "")
			since := r.wantTokenProblems("first", file.path)[0].Since
			r.ChangeFile(file.path, file.other)
			clitest.WantTexts(t, r.wantTokenProblems("first", file.path)[0].Text, "must differ")
			r.Must(os.Remove(file.path))
			synctest.Sleep(2 * time.Second)
			r.wantReload("first", http.StatusUnprocessableEntity, "")
			assert.Equal(t, "the beginning", r.wantTokenProblems("first", file.path)[0].Since, since)
			r.ChangeFile(file.path, file.own)
			r.wantTokenProblems("first")
		}
	})
}

func TestTokenProblemEndsWhenTheOtherFileIsCorrected(t *testing.T) {
	withBothTokens(t, func(t *testing.T, r *tokenRig, metricsPath string) {
		r.Write(metricsPath, "first")
		r.Change("reader")
		clitest.WantTexts(t, r.wantTokenProblems("first", r.TokenPath, metricsPath)[1].Text, "replace the admin token")
		r.Change("second")
		r.wantTokenProblems("second")
	})
}

func TestTokenProblemEndsWhenTheFileLeavesTheSettings(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.ChangeFile(metricsPath, "")
		r.configure(r.TokenPath)
		r.wantReload("first", http.StatusOK, "metrics-token-file")
		r.wantTokenProblems("first")
	})
}

func TestReferenceExplainsEveryProblemOfTheAgent(t *testing.T) {
	page := clitest.MustRead(t, "../../../../docs/reference/problems.md")
	for _, kind := range agentProblemKinds {
		clitest.WantTexts(t, page, "\n| `"+kind+"` |")
	}
}
