package tests

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/selkiehttp"
	"github.com/selkie-go/selkie/selkietest"
)

// This file has the code of docs/library/testing.md.

func TestKeysFailOverDuringAPartition(t *testing.T) {
	selkietest.Run(t, 3, selkie.Start, func(t *testing.T, c *selkietest.Cluster[*selkie.Node]) {
		alone := c.Members()[2]
		c.Partition(alone)
		c.AwaitAgreement()
		if owners := alone.Node().Owners("key", 3); len(owners) != 1 || !owners[0].Self {
			t.Errorf("the member that is cut off names the owners %v", owners)
		}
		c.Heal()
		c.Await("it has three owners again", func() bool { return len(alone.Node().Owners("key", 3)) == 3 })
	})
}

// A notebook is the program under test. It keeps notes in a shared map.
type notebook struct{ node *selkie.Node }

func startNotebook(ctx context.Context, cfg selkie.Config) (*notebook, error) {
	cfg.Cluster = "notes"
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &notebook{node}, nil
}

// Shutdown is what the program does at SIGTERM.
func (n *notebook) Shutdown(ctx context.Context) error { return n.node.Leave(ctx) }

// Save returns nil once a note is safe.
func (n *notebook) Save(ctx context.Context, key, text string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := n.node.Map("notes").Set(key, []byte(text)); err != nil {
		return err
	}
	return n.node.Sync(ctx)
}

func (n *notebook) Has(key string) bool {
	_, exists := n.node.Map("notes").Get(key)
	return exists
}

func TestSavedNoteOutlastsACrash(t *testing.T) {
	selkietest.Run(t, 3, startNotebook, func(t *testing.T, c *selkietest.Cluster[*notebook]) {
		writer := c.Members()[0]
		if err := writer.Program().Save(t.Context(), "milk", "2 litres"); err != nil {
			t.Fatal(err)
		}
		writer.Kill()
		writer.Wipe()
		writer.Restart()
		c.Await("the note is back", func() bool { return writer.Program().Has("milk") })
	})
}

func TestNoSavedNoteIsLost(t *testing.T) {
	for seed := range uint64(5) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			selkietest.Run(t, 3, startNotebook, func(t *testing.T, c *selkietest.Cluster[*notebook]) {
				ctx, stop := context.WithCancel(t.Context())
				var saved []string
				var workload sync.WaitGroup
				workload.Go(func() {
					for i := 0; ctx.Err() == nil; i++ {
						running, key := c.Running(), fmt.Sprint("note", i)
						if len(running) > 0 && running[i%len(running)].Program().Save(ctx, key, "text") == nil {
							saved = append(saved, key)
						}
						time.Sleep(time.Second)
					}
				})
				c.Shake(seed, 2*time.Minute)
				stop()
				workload.Wait()

				for _, key := range saved {
					c.Await(key+" is on m1", func() bool { return c.Members()[0].Program().Has(key) })
				}
			})
		})
	}
}

// sockets are what the program needs of package net.
type sockets struct {
	listener net.Listener
	dial     func(ctx context.Context, network, address string) (net.Conn, error)
}

// serveWeb offers the service web, and returns a client for it.
func serveWeb(ctx context.Context, cfg selkie.Config, with sockets) (*http.Client, error) {
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, cfg.Name) // The client may be gone.
	})}
	go func() { _ = server.Serve(with.listener) }() // It ends with its listener.
	cfg.Services = []selkie.Service{{Name: "web", Addr: netip.MustParseAddrPort(with.listener.Addr().String())}}
	node, err := selkie.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	transport := &selkiehttp.Transport{Node: node, Base: &http.Transport{DialContext: with.dial}}
	return &http.Client{Transport: transport, Timeout: 5 * time.Second}, nil
}

func startWeb(ctx context.Context, cfg selkie.Config) (*http.Client, error) {
	machine := selkietest.MachineOf(ctx)
	listener, err := machine.Listen(8080)
	if err != nil {
		return nil, err
	}
	return serveWeb(ctx, cfg, sockets{listener: listener, dial: machine.DialContext})
}

func TestCallsPassOverAKilledServer(t *testing.T) {
	selkietest.Run(t, 2, startWeb, func(t *testing.T, c *selkietest.Cluster[*http.Client]) {
		c.Members()[1].Kill()
		for range 10 {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://web/", nil)
			if err != nil {
				t.Fatal(err)
			}
			response, err := c.Members()[0].Program().Do(request)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
		}
	})
}
