//go:build unix

package browser

import (
	"fmt"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
)

// A chatServer is a process of examples/presence.
type chatServer struct {
	*agenttest.Process
	page, name, seed string
}

func startChat(t *testing.T, program string, seeds ...string) chatServer {
	t.Helper()
	p := agenttest.Start(t, "presence", exec.Command(program, append([]string{"127.0.0.1:0", "127.0.0.1:0"}, seeds...)...))
	until(t, "\n", p.Stdout)
	words := strings.Fields(p.Stdout())
	return chatServer{p, words[0], strings.Trim(strings.TrimPrefix(words[0], "http:"), "/"), words[len(words)-1]}
}

func TestPageOfThePresenceExample(t *testing.T) {
	program := build(t, "./examples/presence")
	first := startChat(t, program)
	second, third := startChat(t, program, first.seed), startChat(t, program, first.seed)
	const markup = "<img src=x onerror=alert(1)>"

	ada, other := newTab(t), newTab(t)
	ada.do(chromedp.Navigate(first.page))
	ada.says("status", "0 online")
	ada.tabTo("#enter input")
	ada.do(chromedp.KeyEvent("ada\r"))
	other.do(chromedp.Navigate(second.page + "?name=" + url.QueryEscape(markup)))
	other.says("users", fmt.Sprintf("%s on %s\nada on %s", markup, second.name, first.name))
	other.tabTo("#say input")
	other.do(chromedp.KeyEvent("<b>hello\r"))
	ada.says("messages", markup+": <b>hello")
	ada.fits("presence")

	// One user leaves by closing the page, and another is on two servers until one of them is
	// killed.
	other.do(chromedp.Navigate(third.page + "?name=ada"))
	ada.says("status", "1 online")
	ada.says("users", " and ")
	third.Kill()
	ada.has(`document.getElementById("users").innerText + "."`, "ada on "+first.name+".")
	other.says("status", "no connection")

	// A server that joins later lists those who were online before.
	other.do(chromedp.Navigate(startChat(t, program, first.seed).page))
	other.says("users", "ada on "+first.name)
}
