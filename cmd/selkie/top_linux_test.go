package main

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/admin"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/transport/mem"
	"golang.org/x/sys/unix"
)

// newTerminal returns the side of a pseudo terminal that a person has, and that of the program.
func newTerminal(t *testing.T) (person, program *os.File) {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Skip("there are no pseudo terminals: ", err)
	}
	person = os.NewFile(uintptr(fd), "ptmx")
	t.Cleanup(func() { person.Close() })
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		program, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { program.Close() })
	person.SetReadDeadline(time.Now().Add(clitest.WaitLimit))
	return person, program
}

func TestTopEndsWithAKeyAndAlwaysRestoresTheTerminal(t *testing.T) {
	t.Setenv("TERM", "xterm")
	answers := func(w http.ResponseWriter, _ *http.Request) { server.Answer(w, explain.Overview{Title: "shop"}) }
	for name, c := range map[string]struct {
		agent       http.HandlerFunc
		after, keys string
		code        int
	}{
		"q":               {answers, "shop\x1b[K\r\n", "xq", exit.Done},
		"Ctrl-C":          {answers, "shop", "\x03", exit.Interrupted},
		"Q, while asking": {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "\x1b[?1049h", "Q", exit.Done},
		"an error":        {http.NotFound, "\x1b[?1049h", "", exit.Failed},
	} {
		t.Run(name, func(t *testing.T) {
			person, program := newTerminal(t)
			agent := httptest.NewServer(c.agent)
			defer agent.Close()
			before, _ := unix.IoctlGetTermios(int(program.Fd()), unix.TCGETS)
			ended := make(chan int, 1)
			go func() {
				ended <- (&app{in: program, out: program, err: io.Discard}).run([]string{"top", "--admin", agent.URL})
			}()
			screen := bufio.NewReader(person)
			awaitOnScreen(t, screen, c.after)
			person.WriteString(c.keys)
			awaitOnScreen(t, screen, "\x1b[?1049l")
			if code := <-ended; code != c.code {
				t.Errorf("exit code %d, want %d", code, c.code)
			}
			if after, err := unix.IoctlGetTermios(int(program.Fd()), unix.TCGETS); err != nil || *after != *before {
				t.Errorf("the terminal was %v, and is %v: %v", before, after, err)
			}
		})
	}
}

func awaitOnScreen(t *testing.T, screen *bufio.Reader, want string) {
	t.Helper()
	for got := ""; !strings.HasSuffix(got, want); {
		b, err := screen.ReadByte()
		if err != nil {
			t.Fatalf("got %q, want %q: %v", got, want, err)
		}
		got += string(b)
	}
}

func TestTopWrapsLongRowsBetweenWords(t *testing.T) {
	t.Setenv("TERM", "xterm")
	person, program := newTerminal(t)
	assert.Must(t, unix.IoctlSetWinsize(int(program.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 50}))
	lane := explain.Lane{Name: "web-3", Clock: "12:00:00", Judgement: explain.Judgement{Word: "down"}, Cause: "its machine refuses connections"}
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		server.Answer(w, explain.Overview{Members: []explain.Member{{State: "alive"}}, Lanes: []explain.Lane{lane}})
	}))
	defer agent.Close()
	if code := (&app{out: program, err: io.Discard}).run([]string{"top", "--once", "--admin", agent.URL}); code != exit.Done {
		t.Fatalf("exit code %d", code)
	}
	screen := bufio.NewReader(person)
	awaitOnScreen(t, screen, "\nmembers  ")
	awaitOnScreen(t, screen, "  1/1\r\n")
	awaitOnScreen(t, screen, "12:00:00  web-3  down  its machine refuses\r\n                       connections\r\n")
}

func TestTopSaysThatLinesDoNotFit(t *testing.T) {
	assert.Equal(t, "all fit", fitScreen([]string{"a", "b"}, 80, 2), []string{"a", "b"})
	assert.Equal(t, "too many", fitScreen([]string{"a", "b", "c"}, 80, 2), []string{"a", "… 2 more lines: 'selkie top --once' prints all"})
}

func TestMapGetEndsItsLineAndEscapesInATerminal(t *testing.T) {
	person, program := newTerminal(t)
	node := nodetest.Start(t, mem.NewNetwork(), "10.0.0.1:1")
	assert.Must(t, node.Map("m").Set("k", []byte("one\n\x1b[2Jtwo")))
	agent := httptest.NewServer(admin.New(node, admin.Options{Public: true}))
	defer agent.Close()
	if code := (&app{out: program, err: io.Discard}).run([]string{"map", "get", "m", "k", "--admin", agent.URL}); code != exit.Done {
		t.Fatalf("exit code %d", code)
	}
	awaitOnScreen(t, bufio.NewReader(person), "one\r\n\\x1b[2Jtwo\r\n")
}
