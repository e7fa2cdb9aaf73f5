package agent

import (
	"fmt"
	"net/http"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/tokens"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// withBothTokens runs a test with the admin token "first" and the metrics token "reader".
func withBothTokens(t *testing.T, test func(t *testing.T, r *tokenRig, metricsPath string)) {
	t.Helper()
	withTokenRig(t, func(t *testing.T, r *tokenRig) { test(t, r, r.addMetricsToken("reader")) })
}

// wantMetricsOnly checks that a token can read the metrics, but can neither write nor reload.
func (r *tokenRig) wantMetricsOnly(token string) {
	r.T.Helper()
	assert.Equal(r.T, "a scrape with "+token, r.Request(http.MethodGet, "/metrics", token).Code, http.StatusOK)
	assert.Equal(r.T, "a write with "+token, r.Request(http.MethodPost, "/api/v1/maps/m", token).Code, http.StatusForbidden)
	r.wantReload(token, http.StatusForbidden, "")
}

func TestMetricsTokenInTheAdminFileIsRefused(t *testing.T) {
	for _, text := range []string{"reader", `"reader"`, "reader # for Prometheus"} {
		withBothTokens(t, func(_ *testing.T, r *tokenRig, _ string) {
			r.Change(text)
			r.wantMetricsOnly("reader")
			r.WantOnly("first")
			r.wantReload("first", http.StatusUnprocessableEntity, "full control")
			r.Change("second")
			r.WantOnly("second", "first")
			r.wantMetricsOnly("reader")
		})
	}
}

func TestAdminTokenInTheMetricsFileCountsOnlyOnceItIsReplaced(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.ChangeFile(metricsPath, "first")
		r.wantMetricsOnly("reader")
		r.WantOnly("first")
		r.Change("second")
		r.WantOnly("second", "reader")
		r.wantMetricsOnly("first")
	})
}

func TestReplacedAdminTokenCannotReloadOnceItIsAMetricsToken(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.Change("second")
		r.ChangeFile(metricsPath, "first")
		r.wantMetricsOnly("first")
		r.ChangeFile(metricsPath, "reader")
		r.wantReload("first", http.StatusUnauthorized, "")
	})
}

func TestSwappedTokenFilesChangeNothing(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.Write(metricsPath, "first")
		r.Change("reader")
		r.wantReload("first", http.StatusUnprocessableEntity, "full control")
		r.wantMetricsOnly("reader")
		r.WantOnly("first")
	})
}

// Prometheus keeps its token for a while after the agent has got a new one.
func TestFormerMetricsTokenDoesNotBecomeTheAdminToken(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.Change("reader")
		r.ChangeFile(metricsPath, "next")
		r.wantMetricsOnly("next")
		r.WantOnly("first", "reader")
		r.configure(r.TokenPath)
		r.wantReload("first", http.StatusUnprocessableEntity, "full control")
	})
}

func TestTokenThatIsWrittenToBothFilesOnlyReadsMetrics(t *testing.T) {
	for delay := time.Duration(0); delay < time.Second; delay += 50 * time.Millisecond {
		withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
			r.ChangeFile(metricsPath, "next") // from now on the files are polled at different times
			synctest.Sleep(delay)
			r.Write(metricsPath, "both")
			r.Change("both")
			r.wantMetricsOnly("both")
			r.WantOnly("first")
		})
	}
}

func TestBothTokensCanChangeAtOnce(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.Write(metricsPath, "next")
		r.Change("second")
		r.WantOnly("second", "first", "reader")
		r.wantMetricsOnly("next")
		r.wantReload("first", http.StatusOK, `"changed":["token","metrics-token-file"]`)
	})
}

// The HTTP endpoint stays open until a restart, whatever the settings say.
func TestReloadComparesTheTokensAfterTheEndpointHasLeftTheSettings(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.replaceFlags("--config", r.configPath)
		r.Write(metricsPath, "first")
		r.wantReload("first", http.StatusUnprocessableEntity, "full control")
	})
}

func TestAdminTokenCanChangeWhileTheMetricsFileIsUnusable(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		synctest.Wait()
		r.Must(os.Remove(metricsPath))
		for i := range 3 {
			r.Change(fmt.Sprint("admin", i))
			r.WantOnly(fmt.Sprint("admin", i), "first")
		}
		r.wantMetricsOnly("reader")
	})
}

func TestAdminTokenCanChangeWhileTheDiskOfTheMetricsFileHangs(t *testing.T) {
	withBothTokens(t, func(t *testing.T, r *tokenRig, metricsPath string) {
		hung := hooked(tokens.FileAt("", metricsPath, false), func() { <-t.Context().Done() })
		r.tokens.Load(tokens.Sources{
			server.RoleAdmin:   {Token: r.tokens.Current()[server.RoleAdmin], File: r.started.Tokens()[server.RoleAdmin].File},
			server.RoleMetrics: {Token: r.tokens.Current()[server.RoleMetrics], File: hung},
		}, time.Now())
		r.Change("second")
		r.WantOnly("second", "first")
	})
}
