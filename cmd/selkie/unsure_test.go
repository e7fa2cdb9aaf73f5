package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// These tests ask a member that is not sure of its cluster. It gives what it has, and denies
// nothing.

const unsureAddr, seedAddr = "10.0.0.1:1", "10.0.0.2:1"

func startUnsure(t *testing.T, network *simnet.Network, configure ...func(*selkie.Config)) *subject {
	t.Helper()
	node := nodetest.Start(t, network, unsureAddr, append(configure, nodetest.Seeds(unsureAddr, seedAddr))...)
	return &subject{t: t, node: node, api: server.New(node, server.Config{})}
}

// saveMap returns the option for a data directory that has the entry k=v in the map m, from a
// cluster with the running seed.
func saveMap(t *testing.T, network *simnet.Network) func(*selkie.Config) {
	t.Helper()
	dir := t.TempDir()
	withDir := func(cfg *selkie.Config) { cfg.DataDir = dir }
	s := startUnsure(t, network, withDir)
	s.mustRun("", "map set m k v --sync")
	assert.Must(t, s.node.Close())
	return withDir
}

// startFirst starts the first member of a cluster, which is ready and waits for a call.
func startFirst(t *testing.T, network *simnet.Network) *subject {
	t.Helper()
	assert.Must(t, network.Host(netip.MustParseAddrPort(seedAddr)).Listen().Close())
	s := startUnsure(t, network, func(c *selkie.Config) { c.DataDir = t.TempDir() })
	assert.Must(t, s.node.WaitReady(t.Context()))
	return s
}

// request gets a route, and waits for the answer.
func (s *subject) request(route string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.api.ServeHTTP(w, httptest.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://localhost"+route, nil))
	return w
}

func TestSavedMapsAreListedAtOnceWhileNobodyAnswers(t *testing.T) {
	t.Parallel()
	for _, isStrict := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			network := nodetest.NewSimulatedLAN()
			nodetest.Start(t, network, seedAddr)
			withDir := saveMap(t, network)
			nodetest.Cut(network, simnet.UDP|simnet.TCP, nodetest.Around(seedAddr))
			s := startUnsure(t, network, withDir, func(cfg *selkie.Config) { cfg.StrictBootstrap = isStrict })
			for _, pause := range []time.Duration{0, 5 * time.Second, time.Minute} {
				time.Sleep(pause)
				began := time.Now()
				listing, said := s.mustRun("", "map list m")
				assert.Equal(t, "the listing", listing, "k=v\n")
				assert.Equal(t, "the warning", strings.Contains(said, incompleteWarning), true)
				for _, route := range []string{"/api/v1/maps", "/api/v1/maps/m", "/api/v1/overview/maps"} {
					w := s.request(route)
					assert.Equal(t, route, fmt.Sprint(w.Code, " ", w.Header().Get("Selkie-Incomplete")), "200 true")
				}
				for _, line := range []string{"map get m absent", "map list absent"} {
					code, _ := s.run(strings.Fields(line)...)
					assert.Equal(t, line, code, exit.Failed)
				}
				assert.Equal(t, "the time for these answers", time.Since(began), 0)
			}
			s.wantNoBackup("the listing may be incomplete")
		})
	}
}

func TestListingWaitsForTheCopyOnceAMemberHasAnswered(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		hasSavedMaps bool
		copyTime     time.Duration
		wantCode     int
	}{
		"a short first copy":           {copyTime: 3 * time.Second, wantCode: exit.Done},
		"a long first copy":            {copyTime: 40 * time.Second, wantCode: exit.Failed},
		"saved maps, and a short copy": {hasSavedMaps: true, copyTime: 3 * time.Second, wantCode: exit.Done},
		"saved maps, and a long copy":  {hasSavedMaps: true, copyTime: 40 * time.Second, wantCode: exit.Done},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const valueSize = 50 << 10 // The seed uploads one value in a second.
				network := nodetest.NewSimulatedLAN()
				seed := nodetest.Start(t, network, seedAddr, nodetest.WithUpload(valueSize))
				var options []func(*selkie.Config)
				if test.hasSavedMaps {
					options = append(options, saveMap(t, network))
				}
				assert.Must(t, seed.Map("m").Set("k", []byte("v")))
				for i := range test.copyTime / time.Second {
					assert.Must(t, seed.Map("m").Set(fmt.Sprint(int(i)), make([]byte, valueSize)))
				}
				time.Sleep(time.Minute)
				s := startUnsure(t, network, options...)
				time.Sleep(500 * time.Millisecond)

				began := time.Now()
				code, listing, said := s.runWith("", "map", "list", "m")
				isShort := test.copyTime < api.KnowTime
				assert.AtMost(t, "the wait", time.Since(began), min(2*test.copyTime, api.KnowTime))
				assert.Equal(t, "the exit code with "+said, code, test.wantCode)
				assert.Equal(t, "the listing is whole", strings.Count(listing, "\n") == seed.Maps()["m"], isShort)
				assert.Equal(t, "the listing has the saved key", strings.Contains(listing, "k=v"), code == exit.Done)
				assert.Equal(t, "the command is silent, and says "+said, said == "", isShort)
				if !isShort {
					code, _ := s.run("map", "list", "m", "--complete")
					assert.Equal(t, "the exit code of a backup", code, exit.Failed)
				}
			})
		})
	}
}

func TestReadsWaitForAnAgentThatIsAboutToKnow(t *testing.T) {
	t.Parallel()
	commands := map[string]int{
		"map get m absent":      exit.Nothing,
		"map list":              exit.Done,
		"map list m":            exit.Done,
		"map list m --complete": exit.Done,
		"services":              exit.Nothing,
		"services absent":       exit.Nothing,
		"owners key":            exit.Done,
	}
	routes := []string{"/api/v1/services/absent", "/discovery/prometheus", "/discovery/traefik"}
	for name, test := range map[string]struct {
		isCalled bool
		longest  time.Duration
	}{
		"while it waits for a call": {longest: 10500 * time.Millisecond},
		"while it catches up":       {isCalled: true, longest: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := nodetest.NewSimulatedLAN()
				s := startFirst(t, network)
				began := time.Now()
				var asking sync.WaitGroup
				for line, want := range commands {
					asking.Go(func() {
						code, said := s.run(strings.Fields(line)...)
						assert.Equal(t, line+", which says "+said, code, want)
						assert.Equal(t, "a warning of "+line, strings.Contains(said, "warning"), false)
					})
				}
				for _, route := range routes {
					asking.Go(func() { assert.Equal(t, route, s.request(route).Code, http.StatusOK) })
				}
				if test.isCalled {
					nodetest.Start(t, network, "10.0.0.3:1", nodetest.Seeds(unsureAddr))
				}
				asking.Wait()
				assert.AtMost(t, "the wait", time.Since(began), test.longest)
			})
		})
	}
}

func TestCommandsThatNeedNoKnowledgeDoNotWaitForIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startFirst(t, nodetest.NewSimulatedLAN())
		began := time.Now()
		for _, line := range []string{"map set m k v --sync", "map get m k", "map list m", "members", "resume --wait 1m"} {
			s.mustRun("", line)
		}
		s.wantSaid("", "map delete m absent", "there is no key", false)
		s.run("doctor")
		s.request("/api/v1/overview/maps?name=absent")
		assert.AtMost(t, "the time of all commands", time.Since(began), time.Second)
	})
}

func TestWaitingReadsLeaveRoomForOtherRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const maxRequests = 16
		s := startFirst(t, nodetest.NewSimulatedLAN())
		s.api = server.New(s.node, server.Config{MaxRequests: maxRequests})
		statuses := make(chan int, 10*maxRequests)
		for range cap(statuses) {
			go func() { statuses <- s.request("/api/v1/maps/m?key=absent").Code }()
			time.Sleep(time.Millisecond)
		}
		assert.Equal(t, "the requests that were refused at once", len(statuses), cap(statuses)-maxRequests/4)
		assert.Equal(t, "the status of the members", s.request("/api/v1/members").Code, http.StatusOK)

		time.Sleep(api.KnowTime)
		assert.Equal(t, "the answers in the end", len(statuses), cap(statuses))
		assert.Equal(t, "the status afterwards", s.request("/api/v1/maps/m?key=absent").Code, http.StatusNotFound)
	})
}

func TestWaitingReadsAreRefusedIfTheAgentStops(t *testing.T) {
	t.Parallel()
	starts := map[string]func(*testing.T, *simnet.Network) *subject{
		"the first member": startFirst,
		"a first copy": func(t *testing.T, network *simnet.Network) *subject {
			seed := nodetest.Start(t, network, seedAddr, nodetest.WithUpload(200<<10))
			for i := range 40 {
				assert.Must(t, seed.Map("m").Set(fmt.Sprint(i), make([]byte, 50<<10)))
			}
			return startUnsure(t, network)
		},
	}
	for name, start := range starts {
		for _, leaves := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", leaving: ", leaves), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := start(t, nodetest.NewSimulatedLAN())
					time.Sleep(500 * time.Millisecond)
					var asking sync.WaitGroup
					for _, route := range []string{"maps", "maps/m", "maps/m?complete=true", "maps/m?key=absent", "services/absent"} {
						asking.Go(func() { assert.Equal(t, route, s.request("/api/v1/"+route).Code, http.StatusServiceUnavailable) })
					}
					time.Sleep(3 * time.Second)
					if leaves {
						s.node.Leave(t.Context())
						time.Sleep(time.Second)
					}
					assert.Must(t, s.node.Close())
					asking.Wait()
				})
			})
		}
	}
}
