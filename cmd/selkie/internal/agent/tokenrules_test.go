package agent

import (
	"fmt"
	"net/http"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/input"
)

// withBothTokens runs a test with the admin token "first" and the metrics token "reader".
func withBothTokens(t *testing.T, test func(t *testing.T, r *tokenRig, metricsPath string)) {
	t.Helper()
	withTokenRig(t, func(t *testing.T, r *tokenRig) { test(t, r, r.addMetricsToken("reader")) })
}

// changeFile writes a token file, and gives the agent time to notice.
func (r *tokenRig) changeFile(path, text string) {
	r.write(path, text)
	time.Sleep(2 * time.Second)
	synctest.Wait()
}

// wantMetricsOnly checks that a token can read the metrics, but can neither write nor reload.
func (r *tokenRig) wantMetricsOnly(token string) {
	r.t.Helper()
	assert.Equal(r.t, "a scrape with "+token, r.request(http.MethodGet, "/metrics", token).Code, http.StatusOK)
	assert.Equal(r.t, "a write with "+token, r.request(http.MethodPost, "/api/v1/maps/m", token).Code, http.StatusForbidden)
	r.wantReload(token, http.StatusForbidden, "")
}

func TestMetricsTokenInTheAdminFileIsRefused(t *testing.T) {
	for _, text := range []string{"reader", `"reader"`, "reader # for Prometheus"} {
		withBothTokens(t, func(_ *testing.T, r *tokenRig, _ string) {
			r.change(text)
			r.wantMetricsOnly("reader")
			r.wantOnly("first")
			r.wantReload("first", http.StatusUnprocessableEntity, "full control")
			r.change("second")
			r.wantOnly("second", "first")
			r.wantMetricsOnly("reader")
		})
	}
}

func TestAdminTokenInTheMetricsFileCountsOnlyOnceItIsReplaced(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.changeFile(metricsPath, "first")
		r.wantMetricsOnly("reader")
		r.wantOnly("first")
		r.change("second")
		r.wantOnly("second", "reader")
		r.wantMetricsOnly("first")
	})
}

func TestReplacedAdminTokenCannotReloadOnceItIsAMetricsToken(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.change("second")
		r.changeFile(metricsPath, "first")
		r.wantMetricsOnly("first")
		r.changeFile(metricsPath, "reader")
		r.wantReload("first", http.StatusUnauthorized, "")
	})
}

func TestSwappedTokenFilesChangeNothing(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.write(metricsPath, "first")
		r.change("reader")
		r.wantReload("first", http.StatusUnprocessableEntity, "full control")
		r.wantMetricsOnly("reader")
		r.wantOnly("first")
	})
}

// Prometheus keeps its token for a while after the agent has got a new one.
func TestFormerMetricsTokenDoesNotBecomeTheAdminToken(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.change("reader")
		r.changeFile(metricsPath, "next")
		r.wantMetricsOnly("next")
		r.wantOnly("first", "reader")
		r.configure(r.tokenPath)
		r.wantReload("first", http.StatusUnprocessableEntity, "full control")
	})
}

func TestTokenThatIsWrittenToBothFilesOnlyReadsMetrics(t *testing.T) {
	for delay := time.Duration(0); delay < time.Second; delay += 50 * time.Millisecond {
		withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
			r.changeFile(metricsPath, "next") // from now on the files are polled at different times
			time.Sleep(delay)
			synctest.Wait()
			r.write(metricsPath, "both")
			r.change("both")
			r.wantMetricsOnly("both")
			r.wantOnly("first")
		})
	}
}

func TestBothTokensCanChangeAtOnce(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		r.write(metricsPath, "next")
		r.change("second")
		r.wantOnly("second", "first", "reader")
		r.wantMetricsOnly("next")
		r.wantReload("first", http.StatusOK, `"changed":["token","metrics-token-file"]`)
	})
}

// The HTTP endpoint stays open until a restart, whatever the settings say.
func TestReloadComparesTheTokensAfterTheEndpointHasLeftTheSettings(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		flags := Flags()
		r.must(flags.Parse([]string{"--config", r.configPath}))
		r.flags = givenFlags(flags)
		r.write(metricsPath, "first")
		r.wantReload("first", http.StatusUnprocessableEntity, "full control")
	})
}

func TestAdminTokenCanChangeWhileTheMetricsFileIsUnusable(t *testing.T) {
	withBothTokens(t, func(_ *testing.T, r *tokenRig, metricsPath string) {
		synctest.Wait()
		r.must(os.Remove(metricsPath))
		for i := range 3 {
			r.change(fmt.Sprint("admin", i))
			r.wantOnly(fmt.Sprint("admin", i), "first")
		}
		r.wantMetricsOnly("reader")
	})
}

func TestAdminTokenCanChangeWhileTheDiskOfTheMetricsFileHangs(t *testing.T) {
	withBothTokens(t, func(t *testing.T, r *tokenRig, metricsPath string) {
		hung := hooked(tokenFileAt("", metricsPath, false), func() { <-t.Context().Done() })
		r.tokens.load(tokenSources{
			server.RoleAdmin:   {r.tokens.get()[server.RoleAdmin], newTokenFile(r.set, server.RoleAdmin)},
			server.RoleMetrics: {r.tokens.get()[server.RoleMetrics], hung},
		}, time.Now())
		r.change("second")
		r.wantOnly("second", "first")
	})
}

func TestOnlyTheLatestMetricsTokensAreRemembered(t *testing.T) {
	var history tokenHistory
	for i := range maxTokenHistory + 1 {
		history.add(input.Token{Value: fmt.Sprint(i)}, server.RoleMetrics)
		history.add(input.Token{Value: fmt.Sprint(i)}, server.RoleMetrics)
	}
	assert.Equal(t, "the oldest", history.checkNoRise(input.Token{Value: "0"}, server.RoleAdmin) != nil, false)
	assert.Equal(t, "the second oldest", history.checkNoRise(input.Token{Value: "1"}, server.RoleAdmin) != nil, true)
}
