package selkietest_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/selkiehttp"
	"github.com/selkie-go/selkie/selkietest"
)

// startWeb starts a member that serves its name as the service web, and returns its client.
func startWeb(ctx context.Context, cfg selkie.Config) (*http.Client, error) {
	machine := selkietest.MachineOf(ctx)
	listener, err := machine.Listen(80)
	if err != nil {
		return nil, err
	}
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, cfg.Name) // The client may be gone.
	})}
	go server.Serve(listener) // It ends with the process.
	cfg.Services = []selkie.Service{{Name: "web", Addr: netip.MustParseAddrPort(listener.Addr().String())}}
	node, err := selkie.Start(ctx, cfg)
	base := &http.Transport{DialContext: machine.DialContext}
	return &http.Client{Transport: &selkiehttp.Transport{Node: node, Base: base}, Timeout: time.Second}, err
}

func get(t *testing.T, client *http.Client, url string) (string, error) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	assert.Must(t, err)
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err
}

type webs = selkietest.Cluster[*http.Client]

func TestServersOfAProgramShareTheFaultsOfItsMachine(t *testing.T) {
	selkietest.Run(t, 3, startWeb, func(t *testing.T, c *webs) {
		m := c.Members()
		servers := func() map[string]bool {
			names := make(map[string]bool)
			for range 60 {
				name, err := get(t, m[0].Program(), "http://web/")
				assert.Must(t, err)
				names[name] = true
			}
			return names
		}
		assert.Equal(t, "the servers", servers(), map[string]bool{"m1": true, "m2": true, "m3": true})
		c.Partition(m[2])
		c.AwaitAgreement()
		assert.Equal(t, "those of one side", servers(), map[string]bool{"m1": true, "m2": true})
	})
}

func TestClientOutsideTheClusterSeesEachKindOfFailure(t *testing.T) {
	selkietest.Run(t, 3, startWeb, func(t *testing.T, c *webs) {
		client := &http.Client{Transport: &http.Transport{DialContext: c.Client().DialContext}, Timeout: time.Second}
		m := c.Members()[1]
		want := func(when string, wanted error) {
			t.Helper()
			time.Sleep(time.Second)
			if name, err := get(t, client, "http://m2/"); !errors.Is(err, wanted) || err == nil && name != "m2" {
				t.Errorf("%s: the answer is %q, %v", when, name, err)
			}
		}
		c.Partition(m)
		want("in a partition", nil)
		m.Freeze(5 * time.Second)
		want("while frozen", context.DeadlineExceeded)
		time.Sleep(5 * time.Second)
		want("afterwards", nil)
		m.Kill()
		want("after a kill", syscall.ECONNREFUSED)
		m.Restart()
		want("after a restart", nil)
		m.CutPower()
		want("without power", context.DeadlineExceeded)
		m.Restart()
		want("after a boot", nil)
	})
}

func TestMachineRefusesWhatItCannotDo(t *testing.T) {
	selkietest.Run(t, 1, selkie.Start, func(t *testing.T, c *nodes) {
		_, err := c.Client().Listen(80)
		assert.Must(t, err)
		_, err = c.Client().Listen(80)
		assert.WantError(t, "a port that is in use", err, syscall.EADDRINUSE)
		for _, target := range [][2]string{{"udp", "m1:53"}, {"tcp", "example.invalid:80"}, {"tcp", "m1"}} {
			_, err := c.Client().DialContext(t.Context(), target[0], target[1])
			assert.Equal(t, "dialling "+target[1]+" fails", err != nil, true)
		}
	})
}
