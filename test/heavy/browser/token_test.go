//go:build unix

package browser

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

const metricsToken = "the-token-of-a-scraper"

func TestPageTellsARefusedTokenFromADeadAgent(t *testing.T) {
	dir := t.TempDir()
	agent, endpoint := startWithTokens(t, dir)
	b := newTab(t)
	b.do(chromedp.Navigate(endpoint))
	b.asksForToken("The agent needs a token", "")
	b.hasNoToken()

	b.do(chromedp.KeyEvent("a-typo" + kb.Enter))
	b.asksForToken("The agent refuses the token", "it is wrong, or was revoked")

	b.do(chromedp.KeyEvent(metricsToken + kb.Enter))
	b.asksForToken("The agent refuses the token", "this token can only read /metrics")
	b.fits("refused-token")

	b.do(chromedp.KeyEvent(readToken + kb.Enter))
	b.says("headline", "This agent is alone")
	b.fits("accepted-token")

	const nextToken = "the-next-token-of-a-reader"
	writeToken(t, dir, "read", nextToken)
	b.asksForToken("The agent refuses the token", "it is wrong, or was revoked")
	b.says("headline", "The agent refuses the token")
	b.click("#ask")
	b.says("reachsay", "They could not be asked")
	b.click("#compare")
	b.says("access", "unknown: ")

	b.do(chromedp.KeyEvent(nextToken + kb.Enter))
	b.says("headline", "This agent is alone")
	for _, refusal := range []string{"could not be asked", "unknown: ", "Asked "} {
		b.lacks("document.body.innerText", refusal)
	}

	agent.Kill()
	b.says("headline", "The agent does not answer")
	b.has("document.title", "The agent does not answer")
	assert.Equal(t, "the dialog is open", eval[bool](b, `document.getElementById("login").open`), false)
}

func TestPageStopsLookingLiveWhicheverRequestIsRefusedFirst(t *testing.T) {
	_, endpoint := startWithTokens(t, t.TempDir())
	target, err := url.Parse(endpoint)
	assert.Must(t, err)
	agent := httputil.NewSingleHostReverseProxy(target)
	var isDue, isRevoked atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isDue.Load() && r.URL.Path == "/api/v1/versions" {
			isRevoked.Store(true)
		}
		if isRevoked.Load() {
			r.Header.Set("Authorization", "Bearer revoked")
		}
		agent.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	b := newTab(t)
	b.do(chromedp.Navigate(proxy.URL + "/#token=" + readToken))
	b.says("headline", "This agent is alone")

	isDue.Store(true)
	b.asksForToken("The agent refuses the token", "it is wrong, or was revoked")
	b.says("headline", "The agent refuses the token")
}

func TestPageForgetsItsTokenAndWhatItHasRead(t *testing.T) {
	_, endpoint := startWithTokens(t, t.TempDir())
	b := newTab(t)
	b.do(chromedp.Navigate(endpoint + "/#token=" + readToken))
	b.says("grid", "guarded")
	b.forgetToken("header")
	assert.Equal(t, "the page has the member", eval[bool](b, `document.body.innerHTML.includes("guarded")`), false)

	b.do(chromedp.KeyEvent(metricsToken + kb.Enter))
	b.asksForToken("The agent refuses the token", "this token can only read /metrics")
	b.forgetToken("#login")
}

func TestPageGivesTheReasonOfARefusalThatNoTokenHasCaused(t *testing.T) {
	_, endpoint := startWithTokens(t, t.TempDir())
	target, err := url.Parse(endpoint)
	assert.Must(t, err)
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(target))
	mux.HandleFunc("/api/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error":"only <b>operators</b> may look"}`, http.StatusForbidden)
	})
	proxy := httptest.NewServer(mux)
	t.Cleanup(proxy.Close)
	b := newTab(t)
	b.do(chromedp.Navigate(proxy.URL))
	b.says("live", "The agent refuses access")
	b.says("failure", "only <b>operators</b> may look")
	assert.Equal(t, "the dialog is open", eval[bool](b, `document.getElementById("login").open`), false)
}

func TestPageOfSeeTellsARefusedTokenFromADeadAgent(t *testing.T) {
	dir := t.TempDir()
	agent, endpoint := startWithTokens(t, dir)
	copied := writeToken(t, dir, "copy", readToken)
	see := start(t, build(t, "./cmd/selkie"), "see", "--admin", endpoint, "--admin-token-file", copied)
	b := newTab(t)
	b.do(chromedp.Navigate(see.addr))
	b.says("headline", "This agent is alone")

	const nextToken = "the-next-token-of-a-reader"
	writeToken(t, dir, "read", nextToken)
	b.says("headline", "The agent refuses the token of selkie see")
	b.says("failure", "--admin-token-file")
	assert.Equal(t, "the dialog is open", eval[bool](b, `document.getElementById("login").open`), false)

	writeToken(t, dir, "copy", nextToken)
	b.says("headline", "This agent is alone")

	agent.Kill()
	b.says("headline", "The agent does not answer")
}

func TestPageTakesAnyTokenFromItsURL(t *testing.T) {
	const token = "a+token/with&signs=="
	dir := t.TempDir()
	_, endpoint := startWithTokens(t, dir)
	writeToken(t, dir, "read", token)
	b := newTab(t)
	for _, written := range []string{token, url.QueryEscape(token)} {
		b.do(chromedp.Navigate("about:blank"), chromedp.Navigate(endpoint+"/#/members/guarded&token="+written))
		assert.Equal(t, "the stored token", eval[string](b, "Object.values(sessionStorage).join()"), token)
		assert.Equal(t, "the URL", eval[string](b, "location.hash"), "#/members/guarded")
		eval[bool](b, "sessionStorage.clear(), true")
	}
	b.do(chromedp.Navigate(endpoint + "/#token=" + token))
	b.says("headline", "This agent is alone")
}

func TestPageKeepsADeepLinkWhileItAsksForTheToken(t *testing.T) {
	_, endpoint := startWithTokens(t, t.TempDir())
	b := newTab(t)
	b.do(chromedp.Navigate(endpoint + "/#/members/guarded&token="))
	b.asksForToken("The agent needs a token", "The token in the URL is empty")
	b.do(chromedp.KeyEvent(" " + kb.Enter))
	b.says("refusal", "The token is empty")

	b.do(chromedp.KeyEvent(kb.Backspace + kb.Escape + kb.Escape))
	assert.Equal(t, "the URL", eval[string](b, "location.hash"), "#/members/guarded")
	b.asksForToken("The agent needs a token", "")
	b.do(chromedp.KeyEvent(readToken + kb.Enter))
	b.says("who", "guarded (")
}

// startWithTokens starts an agent whose token files, read and metrics, are in a directory.
func startWithTokens(t *testing.T, dir string) (agent process, endpoint string) {
	agent = start(t, build(t, "./cmd/selkie"), "agent", "--name", "guarded", "--bind", "127.0.0.1:0",
		"--admin", "http://127.0.0.1:0",
		"--read-token-file", writeToken(t, dir, "read", readToken),
		"--metrics-token-file", writeToken(t, dir, "metrics", metricsToken))
	return agent, endpointOf(t, agent)
}

// endpointOf waits for the URL of an agent's HTTP endpoint.
func endpointOf(t *testing.T, agent process) string {
	const pattern = `(http://127\.0\.0\.1:[1-9]\d*)`
	agent.AwaitMatch(pattern)
	return agenttest.Part(t, agent.Output(), pattern)
}

// writeToken replaces a token file in one step, and returns its path.
func writeToken(t *testing.T, dir, name, token string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	assert.Must(t, os.WriteFile(path+".new", []byte(token), 0o600))
	assert.Must(t, os.Rename(path+".new", path))
	return path
}

// asksForToken waits for the dialog, whose field must be empty and have the focus.
func (b *tab) asksForToken(status, reason string) {
	b.t.Helper()
	b.has(`document.getElementById("login").open`, "true")
	b.has(`document.querySelector("#login[open] #refusal")?.textContent`, reason)
	b.has("document.activeElement.id", "token")
	b.has("document.title", status)
	b.says("live", status)
	assert.Equal(b.t, "the field", eval[string](b, `document.getElementById("token").value`), "")
}

// forgetToken presses the button within an element, and waits until the page has reloaded.
func (b *tab) forgetToken(within string) {
	b.t.Helper()
	b.click(within + " .forget")
	until(b.t, "The agent needs a token", func() string {
		// A script fails if it runs during the reload.
		title, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("document.title"))
		return title
	})
	b.asksForToken("The agent needs a token", "")
	b.hasNoToken()
}

func (b *tab) hasNoToken() {
	b.t.Helper()
	assert.Equal(b.t, "stored items", eval[int](b, "sessionStorage.length"), 0)
	assert.Equal(b.t, "buttons to forget", eval[int](b, `document.querySelectorAll(".forget:not([hidden])").length`), 0)
	assert.Equal(b.t, "the reason", eval[string](b, `document.getElementById("refusal").textContent`), "")
}

func TestPageTakesATokenInAnyScript(t *testing.T) {
	const token = "длинныйпарольчитателя"
	dir := t.TempDir()
	_, endpoint := startWithTokens(t, dir)
	writeToken(t, dir, "read", token)
	b := newTab(t)
	b.do(chromedp.Navigate(endpoint))
	b.asksForToken("The agent needs a token", "")
	b.fill("token", "опечатка")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.asksForToken("The agent refuses the token", "it is wrong, or was revoked")

	b.fill("token", "\u200b“"+token+"”\u00a0")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.says("headline", "This agent is alone")
}

func TestPageStopsLookingLiveWhileItIsHidden(t *testing.T) {
	dir := t.TempDir()
	_, endpoint := startWithTokens(t, dir)
	b := newTab(t)
	const hurry = `{ const plain = setTimeout; setTimeout = (task, ms, ...rest) => plain(task, ms / 20, ...rest); }`
	_, err := chromedp.Call(b.ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: hurry})
	assert.Must(t, err)
	b.do(chromedp.Navigate(endpoint + "/#token=" + readToken))
	b.says("live", "live")
	eval[bool](b, recordAnswers)
	eval[bool](b, `Object.defineProperty(document, "hidden", { value: true }), true`)
	b.has("[...answers]", "/api/v1/health 200")

	writeToken(t, dir, "read", "the-next-token-of-a-reader")
	b.asksForToken("The agent refuses the token", "it is wrong, or was revoked")
	b.says("headline", "The agent refuses the token")
}
