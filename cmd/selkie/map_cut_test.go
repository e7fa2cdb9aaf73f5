package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// These tests back up, restore and write maps while members are missing.

const (
	rateBackup     = `{"key":"rate","value":"MTAw","value_text":"100","last_entry":true}` + "\n"
	syncAdvice     = "start one, or remove those that will not return"
	missingWarning = "cannot see may return"
)

// A cutCluster is a cluster whose map m has the entry rate=100. The commands go to its first node.
type cutCluster struct {
	*subject
	network *simnet.Network
	nodes   []*selkie.Node
}

func inCutCluster(t *testing.T, size int, test func(t *testing.T, c cutCluster)) {
	t.Parallel()
	nodetest.OnSimulatedLAN(t, size, func(t *testing.T, network *simnet.Network, nodes []*selkie.Node) {
		s := &subject{t: t, node: nodes[0], api: server.New(nodes[0], server.Config{})}
		s.mustRun("", "map set m rate 100")
		time.Sleep(time.Second)
		test(t, cutCluster{s, network, nodes})
	}, func(c *selkie.Config) { c.DataDir = t.TempDir() })
}

func (c cutCluster) cutOff(i int) {
	nodetest.Cut(c.network, simnet.UDP|simnet.TCP, nodetest.Around(c.nodes[i].Self().Addr().String()))
}

func (c cutCluster) heal() {
	c.network.Change(func(all *simnet.Conditions) { all.Cut = nil })
	time.Sleep(2 * time.Minute)
}

// awaitVerdicts waits until the members behind a cut are down.
func awaitVerdicts() { time.Sleep(time.Minute) }

// wantSaid runs a command that must succeed, and checks whether it says some text.
func (s *subject) wantSaid(input, line, text string, want bool) {
	s.t.Helper()
	_, said := s.mustRun(input, line)
	if strings.Contains(said, text) != want {
		s.t.Errorf("%s says %q; want %q in it: %v", line, said, text, want)
	}
}

// wantUnsynced runs a command that must fail because no other member has its writes.
func (s *subject) wantUnsynced(input, line string) {
	s.t.Helper()
	code, _, said := s.runWith(input, strings.Fields(line)...)
	if code == exit.Done || !strings.Contains(said, syncAdvice) {
		s.t.Errorf("%s: exit code %d: %s", line, code, said)
	}
}

// wantNoBackup checks that a complete listing prints nothing, and says how to export a last copy.
func (s *subject) wantNoBackup(reason string) {
	s.t.Helper()
	for _, line := range []string{"map list m --complete", "map list --complete"} {
		code, listing, said := s.runWith("", strings.Fields(line)...)
		isExplained := strings.Contains(said, reason) && strings.Contains(said, "leave out --complete")
		if code != exit.Failed || listing != "" || !isExplained {
			s.t.Errorf("%s: exit code %d, output %q: %s", line, code, listing, said)
		}
	}
}

func TestCompleteListingNeedsContactWithAnotherMember(t *testing.T) {
	inCutCluster(t, 3, func(t *testing.T, c cutCluster) {
		c.cutOff(2)
		for range 2 { // The member is first alive, and then down.
			backup, said := c.mustRun("", "map list m --complete -o jsonl")
			assert.Equal(t, "the backup beside a missing member", backup+said, rateBackup)
			awaitVerdicts()
		}
		c.heal()

		c.cutOff(0)
		for range 2 {
			c.wantNoBackup("reaches none")
			backup, _ := c.mustRun("", "map list m -o jsonl")
			assert.Equal(t, "the last copy", backup, rateBackup)
			awaitVerdicts()
		}
	})
}

func TestCompleteListingWarnsWhileHalfOfTheMembersAreMissing(t *testing.T) {
	inCutCluster(t, 4, func(t *testing.T, c cutCluster) {
		const warning = "the listing may lack their writes"
		assert.Must(t, c.nodes[3].Close())
		awaitVerdicts()
		c.wantSaid("", "map list m --complete", warning, false)

		c.cutOff(2)
		awaitVerdicts()
		c.wantSaid("", "map list m --complete", warning, true)
		c.wantSaid("", "map list --complete", warning, true)
		c.wantSaid(rateBackup, "map import m", warning, false) // The import has its own warning.
		backup, _ := c.mustRun("", "map list m --complete -o jsonl")
		assert.Equal(t, "the backup", backup, rateBackup)
	})
}

func TestCompleteListingNeedsNobodyAfterAllOthersHaveLeft(t *testing.T) {
	inCutCluster(t, 2, func(t *testing.T, c cutCluster) {
		assert.Must(t, c.nodes[1].Leave(t.Context()))
		time.Sleep(time.Second)
		backup, _ := c.mustRun("", "map list m --complete -o jsonl")
		assert.Equal(t, "the backup", backup, rateBackup)
		c.mustRun("", "map set m k v --sync")
	})
}

func TestRestoreThroughACutOffAgentHolds(t *testing.T) {
	for name, size := range map[string]int{"one of two": 2, "one of three": 3} {
		t.Run(name, func(t *testing.T) {
			inCutCluster(t, size, func(t *testing.T, c cutCluster) {
				c.cutOff(0)
				damaged := c.nodes[1].Map("m")
				assert.Must(t, damaged.Set("rate", []byte("0")))
				assert.Must(t, damaged.Set("mistake", []byte("1")))
				awaitVerdicts()

				backup := rateBackup + `{"key":"mistake","deleted":true}`
				c.wantUnsynced(backup, "map import m --replace")
				c.heal()
				listing, _ := c.mustRun("", "map list m")
				assert.Equal(t, "the map after the cut", listing, "rate=100\n")
			})
		})
	}
}

func TestImportRewritesKeysOnlyForAReplacementWithoutAMajority(t *testing.T) {
	for name, test := range map[string]struct {
		cutOff int
		line   string
	}{
		"with a majority":   {cutOff: 1, line: "map import m --replace"},
		"without --replace": {cutOff: 0, line: "map import m"},
		"in a dry run":      {cutOff: 0, line: "map import m --replace --dry-run"},
	} {
		t.Run(name, func(t *testing.T) {
			inCutCluster(t, 3, func(t *testing.T, c cutCluster) {
				c.wantSaid(rateBackup, test.line, missingWarning, false)
				c.cutOff(test.cutOff)
				assert.Must(t, c.nodes[1].Map("m").Set("rate", []byte("200")))
				awaitVerdicts()
				_, _, said := c.runWith(rateBackup, strings.Fields(test.line)...)
				assert.Equal(t, missingWarning+" in "+said, strings.Contains(said, missingWarning), true)
				c.heal()
				listing, _ := c.mustRun("", "map list m")
				assert.Equal(t, "the map after the cut", listing, "rate=200\n")
			})
		})
	}
}

func TestSurvivorOfTwoSyncsOnlyOnceTheOtherIsRemoved(t *testing.T) {
	inCutCluster(t, 2, func(t *testing.T, c cutCluster) {
		lines := []string{"map set m k v --sync", "map delete m k --sync", "map import m -"}
		wantStatus := func(status int) {
			t.Helper()
			// The write comes first, because a sync succeeds while there is no write to confirm.
			for _, call := range []struct{ route, body string }{
				{"maps/m", `{"key":"k","sync":true}`},
				{"sync", "{}"},
			} {
				w := httptest.NewRecorder()
				url := "http://localhost/api/v1/" + call.route
				c.api.ServeHTTP(w, httptest.NewRequest(http.MethodPost, url, strings.NewReader(call.body)))
				assert.Equal(t, call.route, w.Code, status)
			}
		}
		c.cutOff(1)
		awaitVerdicts()
		wantStatus(http.StatusGatewayTimeout)
		for _, line := range lines {
			c.wantUnsynced(rateBackup, line)
		}
		c.mustRun("", "map set m k v")

		c.mustRun("", "remove "+c.nodes[1].Self().Addr().String())
		wantStatus(http.StatusOK)
		for _, line := range lines {
			c.mustRun(rateBackup, line)
		}
	})
}

func TestRemovalWarnsOnAnAgentThatReachesNobody(t *testing.T) {
	for name, cutOff := range map[string]int{"the agent is cut off": 0, "the removed member is cut off": 1} {
		t.Run(name, func(t *testing.T) {
			inCutCluster(t, 3, func(t *testing.T, c cutCluster) {
				c.cutOff(cutOff)
				awaitVerdicts()
				c.wantSaid("", "remove "+c.nodes[1].Self().Addr().String(), "reaches no other member", cutOff == 0)
			})
		})
	}
}

func TestCompleteListingIsWholeOrFailsWhileTheAgentCatchesUp(t *testing.T) {
	for name, cut := range map[string]time.Duration{"after a short cut": time.Second, "after the verdicts": time.Minute} {
		t.Run(name, func(t *testing.T) {
			inCutCluster(t, 3, func(t *testing.T, c cutCluster) {
				const missed = 30
				c.cutOff(0)
				for i := range missed {
					assert.Must(t, c.nodes[1].Map("m").Set(fmt.Sprint(i), make([]byte, 20_000)))
				}
				time.Sleep(cut)
				for _, n := range c.nodes[1:] {
					c.network.Host(n.Self().Addr()).Limit(simnet.Resources{Rate: 300 * simnet.Kilobit})
				}
				c.network.Change(func(all *simnet.Conditions) { all.Cut = nil })
				for range 200 {
					code, listing, _ := c.runWith("", "map", "list", "m", "--complete")
					if code == exit.Done {
						assert.Equal(t, "the entries of the first backup", strings.Count(listing, "\n"), 1+missed)
						return
					}
					time.Sleep(500 * time.Millisecond)
				}
				t.Error("no backup has succeeded")
			})
		})
	}
}

func TestRestoreInTheFirstSecondsOfACutHolds(t *testing.T) {
	inCutCluster(t, 3, func(t *testing.T, c cutCluster) {
		c.cutOff(0)
		assert.Must(t, c.nodes[1].Map("m").Set("rate", []byte("0")))
		c.wantUnsynced(rateBackup, "map import m --replace")
		c.heal()
		listing, _ := c.mustRun("", "map list m")
		assert.Equal(t, "the map after the cut", listing, "rate=100\n")
	})
}
