//go:build unix

package browser

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

const readToken = "the-token-of-a-reader"

// recordAnswers collects each distinct route and status, because the page hides some failures. It
// leaves out the requests that began before it.
const recordAnswers = `{
	const plainFetch = window.fetch;
	window.answers = new Set();
	window.fetch = async (...request) => {
		const response = await plainFetch(...request);
		answers.add(new URL(response.url).pathname + " " + response.status);
		return response;
	};
	true;
}`

func TestPageWorksWithTheReadTokenOverHTTPS(t *testing.T) {
	certificate := certtest.NewCA("ca").Issue(x509.Certificate{
		NotBefore:   time.Now().Add(-time.Hour),
		NotAfter:    time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	})
	c := newCluster(t)
	url := startForReaders(c, certificate)
	fillViews(c)

	b := newTab(t, trustKeyOf(certificate))
	b.do(chromedp.Navigate(url))
	b.has("document.activeElement.id", "token")
	eval[bool](b, recordAnswers)
	b.do(chromedp.KeyEvent(readToken + kb.Enter))
	b.says("headline", "web is failing on secure")
	browseMembers(b)
	browseServicesAndLeases(b)
	browseMaps(b)
	browseDiagnostics(b)

	b.has("[...answers]", "/api/v1/versions 200")
	// Only a hidden tab asks for the health.
	eval[bool](b, `Object.defineProperty(document, "hidden", { value: true }), true`)
	b.has("[...answers]", "/api/v1/health 200")
	refused := eval[string](b, `[...answers].filter((answer) => / 40[13]$/.test(answer)).join()`)
	assert.Equal(t, "refused requests", refused, "")
}

// trustKeyOf makes chromium accept one certificate without a change to the user's trust store.
func trustKeyOf(certificate *certtest.Cert) chromedp.ExecAllocatorOption {
	hash := sha256.Sum256(certificate.RawSubjectPublicKeyInfo)
	return chromedp.Flag("ignore-certificate-errors-spki-list", base64.StdEncoding.EncodeToString(hash[:]))
}

// startForReaders starts a voter with a failing service, whose only token is the read token.
func startForReaders(c *cluster, certificate *certtest.Cert) (url string) {
	cert, key, _ := certificate.Write(c.t.TempDir())
	assert.Must(c.t, os.WriteFile(c.path("read"), []byte(readToken), 0o600))
	c.agents["secure"] = start(c.t, c.selkie, "agent", "--name", "secure", "--bind", "127.0.0.1:0",
		"--join", c.agents["observer"].addr, "--key-file", c.path("key"), "--probe-period", "200ms",
		"--data-dir", c.path("secure"), "--voters", "secure", "--lease-ttl", "3s",
		"--service", "web=8001", "--check", "web=exec=echo private; exit 3",
		"--admin", "https://127.0.0.1:0", "--admin-tls-cert", cert, "--admin-tls-key", key,
		"--read-token-file", c.path("read"))
	const pattern = `(https://127\.0\.0\.1:[1-9]\d*)`
	c.agents["secure"].AwaitMatch(pattern)
	return agenttest.Part(c.t, c.agents["secure"].Output(), pattern)
}

// fillViews adds a usable endpoint, a lease, and more maps and keys than the page shows at once.
func fillViews(c *cluster) {
	c.start("well", "--service", "web=8002")
	for i := range 24 {
		c.run("map", "set", fmt.Sprint("map", i), "key", "value")
	}
	for i := range 51 {
		c.run("map", "set", "users", fmt.Sprint("user", i), fmt.Sprint("name", i))
	}
	agenttest.Start(c.t, "lead", exec.Command(c.selkie, "lead", "backup", "--", "sleep", "600"))
}

func browseMembers(b *tab) {
	b.says("grid", "well")
	b.choose("group", "zone")
	b.says("grid", "eu-a")
	b.choose("colour", "zone")
	b.says("legend", "eu-a")
	b.click("#grid .self")
	b.says("who", "secure (")
	b.closePanel("who")
	b.tabTo("#find")
	b.do(chromedp.KeyEvent("well" + kb.Enter))
	b.says("who", "well (")
	b.do(chromedp.KeyEvent(strings.Repeat(kb.Backspace, len("well"))))
	b.closePanel("who")
}

func browseServicesAndLeases(b *tab) {
	b.says("services", "1 of 2")
	b.click("#services a")
	b.says("endpoints", "not usable: exit status 3")
	b.has(`document.body.innerText.includes("private")`, "false")
	b.closePanel("service")
	b.says("voters", "Raft leader")
	b.says("holders", "backup\tobserver")
	b.choose("window", "60")
	b.says("lanes", "observer has held it since")
}

func browseMaps(b *tab) {
	b.click("#moremaps button")
	b.says("maps", "users 51 keys")
	b.click(`#maps a[href$="/users"]`)
	b.says("range", "1–50 of 51")
	b.click("#next")
	b.says("range", "51–51 of 51")
	b.click("#previous")
	b.says("range", "1–50 of 51")
	b.tabTo("#key")
	b.do(chromedp.KeyEvent("user42"))
	b.says("range", "1–1 of 1")
	b.says("entries", "name42")
	b.closePanel("map")
}

func browseDiagnostics(b *tab) {
	b.click("#ask")
	b.says("reachsay", "3 members answered")
	b.says("matrix", "observer")
	b.click("#compare")
	b.says("access", "keys: ")
	b.says("versions", "selkie ")
	b.has(`document.getElementById("vitals").innerText !== ""`, "true")
}

// click waits until an element is visible, and clicks it.
func (b *tab) click(selector string) {
	b.t.Helper()
	element := fmt.Sprintf("document.querySelector(%q)", selector)
	b.has(element+"?.checkVisibility()", "true")
	eval[bool](b, element+".click(), true")
}

// choose waits until a select element offers a value, and selects it.
func (b *tab) choose(id, value string) {
	b.t.Helper()
	element := fmt.Sprintf("document.getElementById(%q)", id)
	b.has("[..."+element+".options].map((option) => option.value)", value)
	eval[string](b, fmt.Sprintf("%s.value = %q", element, value))
	eval[bool](b, element+`.dispatchEvent(new Event("input", { bubbles: true }))`)
}

func (b *tab) closePanel(id string) {
	b.t.Helper()
	b.click("#" + id + " .close")
	b.has(fmt.Sprintf("document.getElementById(%q).hidden", id), "true")
}
