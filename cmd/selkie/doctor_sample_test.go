package main

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
	"github.com/selkie-go/selkie/internal/simnet"
)

// wantRow runs the doctor, and checks its exit code and a text in the rows of a check.
func (s *subject) wantRow(wantCode int, check, text string) {
	s.t.Helper()
	code, out, _ := s.runWith("", "doctor")
	hasRow := slices.ContainsFunc(strings.Split(out, "\n"), func(row string) bool {
		return strings.Contains(row, " "+check+" ") && strings.Contains(row, text)
	})
	if code != wantCode || !hasRow {
		s.t.Errorf("exit code %d; want %d, and %q for %s in:\n%s", code, wantCode, text, check, out)
	}
}

// pingedPairs returns how many pairs the doctor's survey pings through an API.
func pingedPairs(t *testing.T, node *selkie.Node, api http.Handler) (pairs int) {
	c, err := client.New("http://localhost", client.Options{HTTPClient: &http.Client{Transport: &subject{api: api}}})
	assert.Must(t, err)
	answers, _, err := surveyBySize(t.Context(), c, slices.Collect(node.Members()), 10*time.Second)
	assert.Must(t, err)
	for _, a := range answers {
		pairs += len(a.RTTs)
	}
	return pairs
}

func TestDoctorTestsAllPairsOfASmallCluster(t *testing.T) {
	long.Only(t)
	inCutCluster(t, maxFullSurvey, func(_ *testing.T, c cutCluster) {
		c.wantRow(exit.Done, "udp", "all 1560 paths work")
		c.wantRow(exit.Done, "tcp", "240 of 1560 paths were tested")
	})
}

func TestDoctorFindsCutsInASampleOfALargeCluster(t *testing.T) {
	long.Only(t)
	const size = 60
	inCutCluster(t, size, func(t *testing.T, c cutCluster) {
		zones := make(map[netip.AddrPort]string)
		for i, zone := range map[int]string{11: "b", 12: "b", 23: "c", 24: "c"} {
			zones[c.nodes[i].Self().Addr()] = zone
			assert.Must(t, c.nodes[i].SetTags(map[string]string{"zone": zone}))
		}
		time.Sleep(5 * time.Second)
		assert.AtMost(t, "the pinged pairs", pingedPairs(t, c.node, c.api), 16*size)
		c.wantRow(exit.Done, "udp", "of 3540 paths were tested")
		c.wantSaid("", "reachability", "each reaches all others", true)

		nodetest.Cut(c.network, simnet.UDP, func(from, to netip.AddrPort) bool { return zones[from]+zones[to] == "bc" })
		c.wantRow(exit.Some, "udp", "it fails from")

		lost := c.nodes[37].Self().Addr().String()
		nodetest.Cut(c.network, simnet.UDP|simnet.TCP, nodetest.Around(lost))
		c.wantRow(exit.Some, "members", lost)
	})
}
