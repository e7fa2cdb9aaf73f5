package probe

import (
	"context"
	"errors"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/farm"
	"github.com/selkie-go/selkie/selkiehttp"
)

// A website has an HTTP server on each server of a farm, and a client on its caller.
type website struct {
	t       *testing.T
	farm    *farm.Farm
	servers map[*farm.Machine]*http.Server
	client  *selkiehttp.Transport
}

func startWebsite(t *testing.T, f *farm.Farm) *website {
	t.Helper()
	dial := func(ctx context.Context, _, to string) (net.Conn, error) { return f.Caller.Dial(ctx, to) }
	w := &website{
		t:       t,
		farm:    f,
		servers: make(map[*farm.Machine]*http.Server),
		client:  &selkiehttp.Transport{Node: f.Caller.Node, Base: &http.Transport{DialContext: dial}},
	}
	for _, m := range f.Servers {
		w.serve(m)
	}
	return w
}

// serve starts the HTTP server of a machine. The path of a request says how long its work takes.
func (w *website) serve(m *farm.Machine) {
	handle := func(response http.ResponseWriter, request *http.Request) {
		work, err := time.ParseDuration(request.URL.Path[1:])
		if err != nil || !m.Work(work) {
			response.WriteHeader(http.StatusInternalServerError)
		}
	}
	server := &http.Server{Handler: http.HandlerFunc(handle)}
	w.servers[m] = server
	go server.Serve(m.Listener())
	w.t.Cleanup(func() { server.Close() })
}

// call asks for some work, and waits a second longer than that takes. It uses POST, because
// net/http would hide a broken connection by repeating a GET.
func (w *website) call(ctx context.Context, work time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, work+time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://web/"+work.String(), nil)
	if err != nil {
		return err
	}
	response, err := w.client.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

// redeploy replaces the process of a server in the order of docs/library/services.md. The server
// drains for three seconds, and is then away for one.
func (w *website) redeploy(m *farm.Machine) {
	assert.Must(w.t, m.Node.Drain("deploying"))
	sleep(3 * time.Second)
	assert.Must(w.t, w.servers[m].Shutdown(w.t.Context()))
	assert.Must(w.t, m.Node.Leave(w.t.Context()))
	w.farm.Restart(w.t, m, time.Second)
	w.serve(m)
}
