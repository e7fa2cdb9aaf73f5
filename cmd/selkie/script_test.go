package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/keyring"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/certtest"
	host "github.com/selkie-go/selkie/internal/node/testhook"
)

// TestMain lets this program be run as selkie, by scripts and by the demo.
func TestMain(m *testing.M) {
	testscript.Main(inOwnHome{m}, map[string]func(){"selkie": main, "selkie-ahead": withClock(48 * time.Hour), "selkie-behind": withClock(-48 * time.Hour)})
}

// inOwnHome runs the tests with a private home directory. Agents without a key meet only through
// one, and that of the caller may be missing or another user's, as under "sudo -E".
type inOwnHome struct{ *testing.M }

func (m inOwnHome) Run() int {
	home, err := os.MkdirTemp("", "home")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(home)
	if err := errors.Join(os.Setenv("HOME", home), os.Setenv("USERPROFILE", home)); err != nil {
		panic(err)
	}
	return m.M.Run()
}

// withClock returns a main function whose node has a wrong clock.
func withClock(ahead time.Duration) func() {
	return func() {
		ctx := host.With(context.Background(), host.Hooks{Now: func() time.Time { return time.Now().Add(ahead) }})
		if (&app{in: os.Stdin, out: os.Stdout, err: os.Stderr}).root().ExecuteContext(ctx) != nil {
			os.Exit(1)
		}
	}
}

// TestScripts runs testdata/script: the command as a user sees it. Besides the usual
// commands of testscript there are
//
//	exits CODE selkie ...   the command ends with that code
//	addr VARIABLE ADMIN     wait until an agent answers, and set a variable to its address
//	port VARIABLE           set a variable to a port that is free
//	await FILE TEXT         wait until there is a file, and has a text in it
//	until PATTERN selkie .. run the command until its output matches
//	keyid VARIABLE FILE     set a variable to the name of the key in a file
//	certificates DIR        write tls.crt, tls.key and ca.crt of a new CA
func TestScripts(t *testing.T) { runScripts(t, "testdata/script") }

// TestRealScripts runs testdata/real: scripts with several agents. On a busy machine
// they may declare each other down.
func TestRealScripts(t *testing.T) {
	skipUnlessReal(t)
	runScripts(t, "testdata/real")
}

// skipUnlessReal skips a test that a busy machine can fail.
func skipUnlessReal(t testing.TB) {
	t.Helper()
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: run make real")
	}
}

func runScripts(t *testing.T, dir string) {
	testscript.Run(t, testscript.Params{
		Dir:         dir,
		WorkdirRoot: clitest.SocketDir(t),
		Setup: func(env *testscript.Env) error {
			env.Setenv("XDG_STATE_HOME", filepath.Join(env.WorkDir, ".state"))
			env.Setenv("STATE_DIRECTORY", filepath.Join(env.WorkDir, ".packaged", "selkie"))
			env.Setenv("HOME", os.Getenv("HOME"))
			env.Setenv("USERPROFILE", os.Getenv("USERPROFILE"))
			return setErrorTexts(env)
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": agenttest.Exits[*testscript.TestScript],
			"addr":  addr,
			"port":  port,
			"await": awaitText,
			"until": until,
			"keyid": keyID,

			"certificates": certificates,
		},
	})
}

// setErrorTexts gives scripts patterns for the errors that each system words in its own way.
func setErrorTexts(env *testscript.Env) error {
	refused, inUse := syscall.ECONNREFUSED, syscall.EADDRINUSE
	if runtime.GOOS == "windows" {
		refused, inUse = 10061, 10048 // package syscall has no names for the errors of Winsock
	}
	for name, err := range map[string]error{"ENOENT": syscall.ENOENT, "ENOTDIR": syscall.ENOTDIR, "ECONNREFUSED": refused, "EADDRINUSE": inUse} {
		env.Setenv(name, regexp.QuoteMeta(err.Error()))
	}
	return nil
}

func addr(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: addr VARIABLE ADMIN")
	}
	e, err := socket.Parse(args[1], socket.Own)
	ts.Check(err)
	// Other members may know an agent before its admin endpoint is open.
	again := time.NewTicker(5 * time.Millisecond)
	defer again.Stop()
	for end := time.After(clitest.WaitLimit); ; {
		members, err := (&app{remote: newRemote(e.String())}).members(context.Background())
		if err == nil {
			ts.Setenv(args[0], members[0].Addr().String())
			return
		}
		select {
		case <-again.C:
		case <-end:
			ts.Check(err)
		}
	}
}

func awaitText(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: await FILE TEXT")
	}
	again := time.NewTicker(5 * time.Millisecond)
	defer again.Stop()
	for end := time.After(clitest.WaitLimit); ; {
		if text, err := os.ReadFile(ts.MkAbs(args[0])); err == nil && strings.Contains(string(text), args[1]) {
			return
		}
		select {
		case <-again.C:
		case <-end:
			ts.Fatalf("no %q in %s", args[1], args[0])
		}
	}
}

// port avoids the ports that the system chooses from. Another process could get one before the script
// uses it.
func port(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: port VARIABLE")
	}
	for {
		at := fmt.Sprint(10_000 + rand.N(20_000))
		if isFree("127.0.0.1:" + at) {
			ts.Setenv(args[0], at)
			return
		}
	}
}

// isFree reports whether an agent can listen at an address.
func isFree(addr string) bool {
	conn, err := net.ListenPacket("udp", addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	l.Close()
	return true
}

func until(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: until PATTERN command [args...]")
	}
	pattern, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	again := time.NewTicker(100 * time.Millisecond) // Each try starts a process.
	defer again.Stop()
	for end := time.After(clitest.WaitLimit); ; {
		if ts.Exec(args[1], args[2:]...) == nil && pattern.MatchString(ts.ReadFile("stdout")) {
			return
		}
		select {
		case <-again.C:
		case <-end:
			ts.Fatalf("the output never matched %s", args[0])
		}
	}
}

func keyID(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: keyid VARIABLE FILE")
	}
	keys, err := keyring.ReadKeys(ts.MkAbs(args[1]), false, time.Now())
	ts.Check(err)
	ts.Setenv(args[0], keys[0].ID().String())
}

func certificates(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: certificates DIR")
	}
	ts.Check(os.MkdirAll(ts.MkAbs(args[0]), 0o700))
	ca := certtest.NewCA("ca")
	ca.Issue(certtest.Member()).Write(ts.MkAbs(args[0]), ca)
}
