package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/agenttest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// TestMain lets the test binary stand in for the program.
func TestMain(m *testing.M) {
	if os.Getenv("KV_RUN_MAIN") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// A server is a process of the program behind a load balancer.
type server struct {
	member, http string // addresses
	process      *agenttest.Process
	inRotation   sync.RWMutex // locked while it gets no requests
}

// freeAddr returns an unused port at an IP address.
func freeAddr(t *testing.T, ip string) string {
	l, err := net.Listen("tcp", ip+":0")
	assert.Must(t, err)
	defer l.Close()
	return l.Addr().String()
}

// start starts the process, and waits until it answers.
func (s *server) start(t *testing.T, seeds []string) {
	cmd := exec.Command(os.Args[0], append([]string{s.member, s.http}, seeds...)...)
	cmd.Env = append(os.Environ(), "KV_RUN_MAIN=1")
	s.process = agenttest.Start(t, s.member, cmd)
	s.process.Await(time.Minute, func() error { return s.call("GET", "/none", "", http.StatusNotFound) })
}

var client = http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}, Timeout: 10 * time.Second}

// call returns an error unless the answer has a status and, if that is OK, the value.
func (s *server) call(method, key, value string, status int) error {
	request, err := http.NewRequest(method, "http://"+s.http+key, strings.NewReader(value))
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != status || status == http.StatusOK && string(body) != value {
		return fmt.Errorf("%s %s at %s: %s %q", method, key, s.member, response.Status, body)
	}
	return err
}

// balance sends a request for a numbered key to any server that is in rotation.
func balance(servers []*server, method string, key int64) error {
	for {
		if s := servers[rand.N(len(servers))]; s.inRotation.TryRLock() {
			defer s.inRotation.RUnlock()
			return s.call(method, fmt.Sprint("/key-", key), fmt.Sprint("value ", key), http.StatusOK)
		}
	}
}

// With -v this prints how many reads missed.
func TestNoReadMissesWhileProcessesRestart(t *testing.T) {
	if os.Getenv("SELKIE_REAL") == "" {
		t.Skip("a busy machine can fail it: set SELKIE_REAL=1")
	}
	const firstKeys, readers, rounds = 300, 4, 2
	var servers []*server
	var seeds []string
	for i := range 5 {
		ip := fmt.Sprint("127.0.77.", i+1) // an address of its own, so that nothing takes its ports during a restart
		servers = append(servers, &server{member: freeAddr(t, ip), http: freeAddr(t, ip)})
		seeds = append(seeds, servers[i].member)
		servers[i].start(t, seeds[:i])
	}
	var written, failedWrites, reads, misses atomic.Int64
	write := func() error {
		if err := balance(servers, "PUT", written.Load()); err != nil {
			failedWrites.Add(1) // the next write repeats it
			return err
		}
		written.Add(1)
		return nil
	}
	read := func(key int64) {
		reads.Add(1)
		if err := balance(servers, "GET", key); err != nil && misses.Add(1) <= 10 {
			t.Error(err)
		}
	}
	agenttest.Eventually(t, time.Minute, func() error {
		for written.Load() < firstKeys {
			if err := write(); err != nil {
				return err
			}
		}
		return nil
	})

	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	stopClients := func() { cancel(); clients.Wait() }
	defer stopClients()
	clients.Go(func() {
		for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-tick {
			_ = write() // failures are counted
		}
	})
	for range readers {
		clients.Go(func() {
			for ctx.Err() == nil {
				read(rand.N(written.Load()))
			}
		})
	}
	began := time.Now()
	for i := range rounds * len(servers) {
		s := servers[i%len(servers)]
		s.inRotation.Lock()
		stopped := time.Now()
		s.process.Stop()
		t.Logf("%s handed its values over and left in %v", s.member, time.Since(stopped).Round(time.Millisecond))
		s.start(t, seeds)
		s.inRotation.Unlock()
	}
	stopClients()
	t.Logf("%d restarts in %.0f s: %d of %d reads missed, with %d writes meanwhile, and %d more that had to be repeated",
		rounds*len(servers), time.Since(began).Seconds(), misses.Load(), reads.Load(), written.Load()-firstKeys, failedWrites.Load())
	for key := range written.Load() {
		read(key)
	}
}
