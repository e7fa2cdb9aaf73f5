package recipes

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A selkieVariant is a build of selkie with the environment of its agents.
type selkieVariant struct {
	name   string
	binary string
	env    []string
}

// selkieVariants returns the working tree, or SELKIE_BINARY in its place, with and without GOGC=30.
// It adds the build that SELKIE_BASELINE names.
func selkieVariants(b *testing.B) []selkieVariant {
	skipUnlessReal(b)
	binary := cmp.Or(os.Getenv("SELKIE_BINARY"), builtCommand(b))
	variants := []selkieVariant{
		{name: "selkie", binary: binary},
		{name: "gogc30", binary: binary, env: []string{"GOGC=30"}},
	}
	if baseline := os.Getenv("SELKIE_BASELINE"); baseline != "" {
		variants = append(variants, selkieVariant{name: "baseline", binary: baseline})
	}
	return variants
}

// A selkieStore is one map in a cluster of agents with data directories. Like the servers of an
// etcdStore, they do not encrypt their traffic.
type selkieStore struct {
	b       *testing.B
	variant selkieVariant
	machine *machine
	dir     string
	client  *http.Client
	servers []*daemon
}

const storeMapURL = "http://localhost/api/v1/maps/m"

func startSelkieStore(b *testing.B, variant selkieVariant, agents int) *selkieStore {
	s := &selkieStore{b: b, variant: variant, machine: newMachines(b, "host 10.0.0.5")[0], dir: socketDir(b)}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", s.socket(1))
	}
	s.client = &http.Client{Transport: &http.Transport{DialContext: dial}}
	b.Cleanup(s.client.CloseIdleConnections)
	for i := 1; i <= agents; i++ {
		s.servers = append(s.servers, s.startAgent(i))
	}
	s.run("", "wait", "--members", fmt.Sprint(agents))
	return s
}

func (s *selkieStore) socket(agent int) string {
	return filepath.Join(s.dir, fmt.Sprint(agent, ".sock"))
}

func (s *selkieStore) command(agent int, args ...string) *exec.Cmd {
	c := exec.Command(s.variant.binary, args...)
	c.Dir = s.dir
	c.Env = []string{"SELKIE_ADMIN=unix://" + s.socket(agent)}
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return c
}

func (s *selkieStore) startAgent(i int) *daemon {
	name := fmt.Sprint("n", i)
	c := s.command(i, "agent", "--name", name, "--data-dir", name, "--bind", fmt.Sprint("127.0.0.", i), "--insecure")
	if i > 1 {
		c.Args = append(c.Args, "--join", "127.0.0.1")
	}
	c.Env = append(c.Env, s.variant.env...)
	agent := s.machine.start(c)
	agent.serves()
	return agent
}

// run runs a command against the first agent, and returns the command's CPU time.
func (s *selkieStore) run(input string, args ...string) time.Duration {
	var stderr strings.Builder
	c := s.command(1, args...)
	c.Stdin = strings.NewReader(input)
	c.Stderr = &stderr
	if err := c.Run(); err != nil {
		s.b.Fatalf("%v: %v: %s", c, err, &stderr)
	}
	return c.ProcessState.UserTime() + c.ProcessState.SystemTime()
}

// open sends a request about the map to the first agent. Any goroutine may call it.
func (s *selkieStore) open(method, query, body string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(s.b.Context(), method, storeMapURL+query, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	return s.client.Do(request)
}

// call returns the size of the answer.
func (s *selkieStore) call(method, query, body string) int64 {
	response, err := s.open(method, query, body)
	assert.Must(s.b, err)
	defer response.Body.Close()
	size, err := io.Copy(io.Discard, response.Body)
	assert.Must(s.b, err)
	if response.StatusCode != http.StatusOK {
		s.b.Fatalf("%s %s: %s", method, response.Request.URL, response.Status)
	}
	return size
}

func (s *selkieStore) processes() []*daemon { return s.servers }

// write waits until the value is durable, as etcd does.
func (s *selkieStore) write(key, value string) {
	encoded := base64.StdEncoding.EncodeToString([]byte(value))
	s.call(http.MethodPost, "", fmt.Sprintf(`{"key":%q,"value":%q,"sync":true}`, key, encoded))
}

func (s *selkieStore) read(key string) int64 { return s.call(http.MethodGet, "?key="+key, "") }

func (s *selkieStore) list() int64 { return s.call(http.MethodGet, "", "") }

func (s *selkieStore) importKeys(keys []string, value string) time.Duration {
	var export strings.Builder
	for _, key := range keys {
		fmt.Fprintf(&export, "{\"key\":%q,\"value_text\":%q}\n", key, value)
	}
	return s.run(export.String(), "map", "import", "m")
}

func (s *selkieStore) watch(key string) bool {
	response, err := s.open(http.MethodGet, "?watch=true&key="+key, "")
	assert.Must(s.b, err)
	s.b.Cleanup(func() { response.Body.Close() })
	return isStreaming(response)
}
