//go:build unix

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A handlerDemo is the first agent of docs/agent/event-handlers.md, in a directory with the page's
// scripts.
type handlerDemo struct {
	*process
	t         *testing.T
	page, dir string
	admin     string
}

func startHandlerDemo(t *testing.T, flags ...string) *handlerDemo {
	t.Helper()
	d := &handlerDemo{t: t, page: clitest.MustRead(t, "../../docs/agent/event-handlers.md"), dir: t.TempDir()}
	d.admin = "unix://" + filepath.Join(clitest.SocketDir(t), "web-1")
	for _, name := range []string{"handler.sh", "query.sh"} {
		script := d.find("(?s)as `" + name + "`.*?```sh\n(.*?)```")
		assert.Must(t, os.WriteFile(filepath.Join(d.dir, name), []byte(script), 0o700))
	}
	flags = append(flags, "--admin", d.admin, "--longest-pause=1m")
	d.process = spawn(t, "web-1", &exec.Cmd{Dir: d.dir}, append(strings.Fields(d.find(`selkie agent (--name web-1 .*)`)), flags...)...)
	d.addr = d.AwaitAddr()
	t.Cleanup(func() {
		// A killed agent would leave its handler writing into the directory. It may have ended already.
		_ = d.Cmd.Process.Signal(syscall.SIGTERM)
		d.Wait()
	})
	return d
}

// find returns the first group of a pattern in the page.
func (d *handlerDemo) find(pattern string) string {
	d.t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(d.page)
	if found == nil {
		d.t.Fatalf("nothing in the page matches %s", pattern)
	}
	return found[1]
}

// shell runs a command line beside the agent, and returns its output.
func (d *handlerDemo) shell(line string) (string, error) {
	sh := exec.CommandContext(d.t.Context(), "sh", "-c", line) // TestMain has put selkie on the PATH
	sh.Dir, sh.Env = d.dir, append(os.Environ(), "SELKIE_ADMIN="+d.admin)
	out, err := sh.CombinedOutput()
	return string(out), err
}

// awaitMembers waits until members.json lists exactly these names.
func (d *handlerDemo) awaitMembers(want ...string) {
	d.t.Helper()
	d.Await(clitest.WaitLimit, func() error {
		text, err := os.ReadFile(filepath.Join(d.dir, "members.json"))
		if err != nil {
			return err
		}
		var members []struct{ Name string }
		assert.Must(d.t, json.Unmarshal(text, &members))
		if !slices.EqualFunc(members, want, func(m struct{ Name string }, name string) bool { return m.Name == name }) {
			return fmt.Errorf("members.json has %v, want %v", members, want)
		}
		return nil
	})
}

// awaitEvent waits until the script has saved an event. A run for a snapshot may have updated
// members.json before.
func (d *handlerDemo) awaitEvent(kind string) {
	d.t.Helper()
	d.Await(clitest.WaitLimit, func() error {
		text, err := os.ReadFile(filepath.Join(d.dir, "last-event.json"))
		if err == nil && !strings.Contains(string(text), `"kind":"`+kind+`"`) {
			return fmt.Errorf("the last event is %s, want %s", text, kind)
		}
		return err
	})
}

func TestEventHandlerOfTheManualTracksMembers(t *testing.T) {
	t.Parallel()
	d := startHandlerDemo(t)
	flags := strings.NewReplacer("127.0.0.1:7947", "127.0.0.1:0", "127.0.0.1:7946", d.addr).Replace(d.find(`selkie agent (--name web-2 .*)`))
	second := spawn(t, "web-2", new(exec.Cmd), append(strings.Fields(flags), "--longest-pause=1m", "--leave-timeout=1m")...)
	addr := second.AwaitAddr()
	d.awaitMembers("web-1", "web-2")
	d.awaitEvent("up")

	var event, shown map[string]any
	assert.Must(t, json.Unmarshal([]byte(clitest.MustRead(t, filepath.Join(d.dir, "last-event.json"))), &event))
	assert.Must(t, json.Unmarshal([]byte(d.find("(?s)```json\n(.*?)```")), &shown))
	for field, want := range shown {
		varies := slices.Contains([]string{"time", "since", "addr", "generation", "incarnation"}, field)
		if got, ok := event[field]; !ok || !varies && fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("the event has %s = %v, but the page shows %v", field, got, want)
		}
	}

	second.Stop()
	d.awaitEvent("left")
	d.awaitMembers("web-1")
	want := strings.ReplaceAll(d.find("(?s)in `events.log`:.*?```text\n(.*?)```"), "127.0.0.1:7947", addr)
	if got := clitest.MustRead(t, filepath.Join(d.dir, "events.log")); got != want {
		t.Errorf("events.log has\n%swant\n%s", got, want)
	}
}

func TestEventHandlerOfTheManualRunsWithoutAnEvent(t *testing.T) {
	t.Parallel()
	d := startHandlerDemo(t)
	if out, err := d.shell(d.find(`(selkie wait .*)`)); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	d.awaitMembers("web-1")
}

func TestQueryHandlerOfTheManualResponds(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/proc/loadavg"); err != nil {
		t.Skip(err)
	}
	d := startHandlerDemo(t, "--on-query", "./query.sh")
	out, err := d.shell(d.find(`(?m)^(selkie query .*)`))
	if err != nil || !regexp.MustCompile(`^web-1 \(.*\)  '[\d.]+ [\d.]+ [\d.]+'\n$`).MatchString(out) {
		t.Errorf("the query of the page: %v: %s", err, out)
	}
	if out, err = d.shell("selkie query web-1 other"); err == nil || !strings.Contains(out, "unknown query") {
		t.Errorf("an unknown query: %v: %s", err, out)
	}
}

func TestEventHandlerOfTheManualWritesNoListBeforeTheAgentHasJoined(t *testing.T) {
	t.Parallel()
	d := startHandlerDemo(t, "--join=exec=true", "--log-level=debug")
	if out, err := d.shell("selkie drain"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	d.Await(clitest.WaitLimit, func() error {
		if !strings.Contains(d.Output(), "event command succeeded") {
			return errors.New("the handler has not run")
		}
		return nil
	})
	d.Stop()
	if _, err := os.Stat(filepath.Join(d.dir, "members.json")); err == nil || strings.Contains(d.Output(), "exit status") {
		t.Errorf("the handler has written a list, or has failed")
	}
}
