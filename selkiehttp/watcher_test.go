package selkiehttp_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"weak"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/farm"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/selkiehttp"
)

// holdOpen never finishes its response. The path says how far it gets.
func holdOpen(w http.ResponseWriter, r *http.Request) {
	control := http.NewResponseController(w)
	switch r.URL.Path {
	case "/upgrade":
		conn, _, err := control.Hijack()
		if err != nil {
			panic(err)
		}
		defer conn.Close()
		io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
		io.Copy(conn, conn)
		return
	case "/body":
		control.Flush()
	case "/upload":
		control.Flush()
		io.Copy(io.Discard, r.Body)
	}
	<-r.Context().Done()
}

// askForUpgrade makes a request ask for the protocol to which holdOpen switches.
func askForUpgrade(request *http.Request) {
	request.Header.Set("Connection", "Upgrade")
	request.Header.Set("Upgrade", "echo")
}

// A wrapper is a base of another type than [*http.Transport].
type wrapper struct{ http.RoundTripper }

// A trickle is an endless body of 100 kB a second.
type trickle struct{}

func (trickle) Read(p []byte) (int, error) {
	<-time.After(100 * time.Millisecond)
	return min(len(p), 10_000), nil
}

// openCalls are calls of every kind to one server, by their names. Each channel gets the error that
// ends its call.
type openCalls map[string]chan error

// keyOf returns a key that belongs to a server.
func keyOf(t *testing.T, f *farm.Farm, m *farm.Machine) string {
	t.Helper()
	set, err := f.Caller.Node.Resolve(t.Context(), "web")
	assert.Must(t, err)
	key := "k"
	for set.ForKey(key, 1)[0].Addr != m.Web.LocalAddr() {
		key += "k"
	}
	return key
}

// secondVersionIn is baseIn for HTTP/2.
func secondVersionIn(f *farm.Farm) *http.Transport {
	base := baseIn(f)
	base.Protocols = new(http.Protocols)
	base.Protocols.SetUnencryptedHTTP2(true)
	return base
}

func openCallsTo(t *testing.T, f *farm.Farm, m *farm.Machine) openCalls {
	t.Helper()
	serveOn(t, m, holdOpen)
	key := keyOf(t, f, m)
	second := secondVersionIn(f)
	calls := make(openCalls)
	open := func(name string, base http.RoundTripper, paths ...string) {
		transport := &selkiehttp.Transport{Node: f.Caller.Node, Base: base, Key: func(*http.Request) string { return key }}
		for _, path := range paths {
			var body io.Reader
			if path == "/upload" {
				body = trickle{}
			}
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://web"+path, body)
			assert.Must(t, err)
			if path == "/upgrade" {
				askForUpgrade(request)
			}
			ended := make(chan error, 1)
			calls[name+" "+path] = ended
			go func() {
				_, err := answerTo(request, transport)
				ended <- err
			}()
		}
	}
	open("HTTP/1", baseIn(f), "/headers", "/body", "/upgrade")
	open("HTTP/2", second, "/headers", "/body", "/upload")
	open("wrapped HTTP/1", wrapper{baseIn(f)}, "/headers", "/body", "/upgrade")
	open("wrapped HTTP/2", wrapper{second}, "/headers", "/body")
	<-time.After(time.Second)
	calls.wantOpen(t)
	return calls
}

func (calls openCalls) wantOpen(t *testing.T) {
	t.Helper()
	for name, ended := range calls {
		if len(ended) > 0 {
			t.Errorf("%s has ended: %v", name, <-ended)
		}
	}
}

func (calls openCalls) wantEnded(t *testing.T) {
	t.Helper()
	for name, ended := range calls {
		if len(ended) == 0 {
			t.Errorf("%s is still open", name)
			continue
		}
		err := <-ended
		if err == nil || (!strings.Contains(err.Error(), "is down") && !strings.HasSuffix(name, "/upgrade")) {
			t.Errorf("%s has ended with the error %v", name, err)
		}
	}
}

// awaitState returns as soon as the caller holds a server to be in a state. A caller that is cut
// off from eight servers can take over two minutes to declare one down.
func awaitState(t *testing.T, f *farm.Farm, m *farm.Machine, want selkie.State) {
	t.Helper()
	for range 3000 {
		if member, _ := f.Caller.Node.Member(m.Gossip.LocalAddr()); member.State == want {
			return
		}
		<-time.After(100 * time.Millisecond)
	}
	t.Fatalf("the member is not %v", want)
}

func TestCallsEndWhenTheirMemberIsDown(t *testing.T) {
	for _, drained := range []bool{false, true} {
		farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
			dead := f.Servers[0]
			calls := openCallsTo(t, f, dead)
			others := openCallsTo(t, f, f.Servers[1])
			if drained {
				assert.Must(t, dead.Node.Drain(""))
				<-time.After(time.Second)
			}
			dead.PowerOff()
			awaitState(t, f, dead, selkie.Down)
			<-time.After(9800 * time.Millisecond)
			calls.wantOpen(t)

			// The upload goes on until its buffers are full, and so keeps its connection open.
			upload := openCalls{"upload": calls["HTTP/2 /upload"]}
			delete(calls, "HTTP/2 /upload")
			<-time.After(1300 * time.Millisecond)
			calls.wantEnded(t)
			<-time.After(12 * time.Second)
			upload.wantEnded(t)
			others.wantOpen(t)
		})
	}
}

// A slowBody has the given number of pieces, of which one comes in each interval.
type slowBody struct {
	pieces   int
	interval time.Duration
}

func (b *slowBody) Read(p []byte) (int, error) {
	if b.pieces == 0 {
		return 0, io.EOF
	}
	b.pieces--
	<-time.After(b.interval)
	return copy(p, "data"), nil
}

func newSlowBody() *slowBody { return &slowBody{pieces: 8, interval: 8 * time.Second} }

// A flushingWriter sends each write of a response at once.
type flushingWriter struct{ http.ResponseWriter }

func (w flushingWriter) Write(p []byte) (int, error) {
	defer http.NewResponseController(w.ResponseWriter).Flush()
	return w.ResponseWriter.Write(p)
}

func TestCallsWithDataOutlastTheVerdictOnTheirMember(t *testing.T) {
	farm.Run(t, 4, 1, func(t *testing.T, f *farm.Farm) {
		server := f.Servers[0]
		serveOn(t, server, func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/download":
				io.Copy(flushingWriter{w}, newSlowBody())
			case "/send":
				io.Copy(io.Discard, r.Body)
			default:
				holdOpen(w, r)
			}
		})
		key := keyOf(t, f, server)
		var working sync.WaitGroup
		quiet := make(openCalls)
		for name, base := range map[string]*http.Transport{"HTTP/1": baseIn(f), "HTTP/2": secondVersionIn(f)} {
			transport := &selkiehttp.Transport{Node: f.Caller.Node, Base: base, Key: func(*http.Request) string { return key }}
			call := func(path string, body io.Reader) error {
				request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://web"+path, body)
				if err == nil {
					_, err = answerTo(request, transport)
				}
				return err
			}
			ended := make(chan error, 1)
			quiet[name] = ended
			go func() { ended <- call("/body", nil) }()
			<-time.After(100 * time.Millisecond) // With HTTP/2, the other calls share its connection.
			working.Go(func() { assert.Equal(t, name+" download", call("/download", nil), nil) })
			working.Go(func() { assert.Equal(t, name+" upload", call("/send", newSlowBody()), nil) })
		}
		working.Go(func() {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://web/upgrade", nil)
			askForUpgrade(request)
			transport := &selkiehttp.Transport{Node: f.Caller.Node, Base: baseIn(f), Key: func(*http.Request) string { return key }}
			response, err := transport.RoundTrip(request)
			if err == nil {
				defer response.Body.Close()
				_, err = io.Copy(response.Body.(io.Writer), newSlowBody())
			}
			assert.Equal(t, "an upgraded connection that only sends", err, nil)
		})
		<-time.After(time.Second)

		f.CutGossip([]*farm.Machine{server}, append(f.Servers[1:], f.Caller))
		awaitState(t, f, server, selkie.Down)
		<-time.After(12 * time.Second)
		quiet.wantEnded(t)
		working.Wait()
	})
}

func TestCallsGoOnWhileTheirServerMayLive(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *farm.Farm, *farm.Machine){
		"drained":   func(t *testing.T, _ *farm.Farm, m *farm.Machine) { assert.Must(t, m.Node.Drain("")) },
		"withdrawn": func(t *testing.T, _ *farm.Farm, m *farm.Machine) { assert.Must(t, m.Node.Withdraw("web")) },
		"left and forgotten": func(t *testing.T, f *farm.Farm, m *farm.Machine) {
			assert.Must(t, m.Node.Leave(t.Context()))
			<-time.After(2 * time.Second)
			assert.Must(t, f.Caller.Node.Forget(m.Node.Self().ID))
		},
		"suspect": func(t *testing.T, f *farm.Farm, m *farm.Machine) {
			f.CutGossip([]*farm.Machine{m}, append(f.Servers[1:], f.Caller))
			awaitState(t, f, m, selkie.Suspect)
			<-time.After(1100 * time.Millisecond)
			f.CutGossip(nil, nil)
		},
		"only the caller misses its gossip": func(_ *testing.T, f *farm.Farm, m *farm.Machine) {
			f.CutGossip([]*farm.Machine{f.Caller}, []*farm.Machine{m})
		},
		"its agent is killed": func(t *testing.T, f *farm.Farm, m *farm.Machine) {
			m.Gossip.Kill()
			awaitState(t, f, m, selkie.Down)
		},
		"the caller's node is closed": func(t *testing.T, f *farm.Farm, _ *farm.Machine) { assert.Must(t, f.Caller.Node.Close()) },
	} {
		t.Run(name, func(t *testing.T) {
			for _, servers := range long.Pick([]int{4}, []int{4, 60}) {
				farm.Run(t, servers, 1, func(t *testing.T, f *farm.Farm) {
					calls := openCallsTo(t, f, f.Servers[0])
					change(t, f, f.Servers[0])
					<-time.After(40 * time.Second)
					calls.wantOpen(t)
				})
			}
		})
	}
}

func TestCallsOutlastALossOfGossip(t *testing.T) {
	for seed := range long.Pick[uint64](1, 5) {
		farm.Run(t, long.Pick(3, 8), seed, func(t *testing.T, f *farm.Farm) {
			calls := openCallsTo(t, f, f.Servers[0])
			drained := openCallsTo(t, f, f.Servers[1])
			assert.Must(t, f.Servers[1].Node.Drain(""))
			<-time.After(time.Second)
			f.CutGossip([]*farm.Machine{f.Caller}, f.Servers)
			awaitState(t, f, f.Servers[0], selkie.Down)
			<-time.After(long.Pick(5*time.Second, 90*time.Second))
			// The servers of the calls are the last to return.
			f.CutGossip(append(f.Servers[2:], f.Caller), f.Servers[:2])
			<-time.After(10 * time.Second)
			f.CutGossip(nil, nil)
			<-time.After(40 * time.Second)
			calls.wantOpen(t)
			drained.wantOpen(t)
		})
	}
}

func TestCallsEndWhenADeadEndpointStopsBeingStale(t *testing.T) {
	farm.Run(t, 3, 1, func(t *testing.T, f *farm.Farm) {
		dead := f.Servers[0]
		calls := openCallsTo(t, f, dead)
		f.CutGossip([]*farm.Machine{f.Caller}, f.Servers)
		dead.PowerOff()
		awaitState(t, f, dead, selkie.Down)
		<-time.After(40 * time.Second)
		calls.wantOpen(t)
		f.CutGossip(nil, nil)
		for set := range f.Caller.Node.WatchEndpoints(t.Context(), "web") {
			if !slices.ContainsFunc(set.All(), func(e selkie.Endpoint) bool { return e.Addr == dead.Web.LocalAddr() }) {
				break
			}
		}
		<-time.After(32 * time.Second)
		calls.wantEnded(t)
	})
}

func TestDroppedTransportIsCollected(t *testing.T) {
	farm.Run(t, 1, 1, func(t *testing.T, f *farm.Farm) {
		serveOn(t, f.Servers[0], func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "hello") })
		use := func() weak.Pointer[selkiehttp.Transport] {
			transport := &selkiehttp.Transport{Node: f.Caller.Node, Base: baseIn(f)}
			defer transport.CloseIdleConnections()
			get := func(ctx context.Context, method string) io.ReadCloser {
				request, err := http.NewRequestWithContext(ctx, method, "http://web/", nil)
				assert.Must(t, err)
				response, err := transport.RoundTrip(request)
				assert.Must(t, err)
				return response.Body
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			get(t.Context(), http.MethodGet).Close()
			io.Copy(io.Discard, get(t.Context(), http.MethodGet))
			get(t.Context(), http.MethodHead)
			get(ctx, http.MethodGet)
			return weak.Make(transport)
		}
		dropped := use()
		<-time.After(2 * time.Second)
		runtime.GC()
		if dropped.Value() != nil {
			t.Error("something still refers to the transport")
		}
	})
}

func TestUpgradedConnectionOutlivesItsContextAndCanBeHalfClosed(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://web/upgrade", nil)
	assert.Must(t, err)
	askForUpgrade(request)
	response, err := transportTo(t, serve(t, holdOpen)).RoundTrip(request)
	assert.Must(t, err)
	defer response.Body.Close()
	cancel()
	io.WriteString(response.Body.(io.Writer), "hello")
	assert.Must(t, response.Body.(interface{ CloseWrite() error }).CloseWrite())
	text, err := io.ReadAll(response.Body)
	assert.Must(t, err)
	assert.Equal(t, "echo", string(text), "hello")
}

func TestContextOfTheResponseOutlivesItsBody(t *testing.T) {
	web := serve(t, echo)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://web/", nil)
	assert.Must(t, err)
	response, err := transportTo(t, web).RoundTrip(request)
	assert.Must(t, err)
	assert.Must(t, response.Body.Close())
	assert.Must(t, response.Request.Context().Err())
	assert.Equal(t, "host", response.Request.URL.Host, web.String())
}
