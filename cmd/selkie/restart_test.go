package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// This file tests commands whose agent changes between two of their requests.

// changeIdentityAtSync lets another node answer from the request on that makes an import safe, which
// is the first one that is neither a GET nor a batch. It calls meanwhile before that, and returns
// the number of later writes.
func (s *subject) changeIdentityAtSync(next *selkie.Node, meanwhile func()) (writes *int) {
	writes = new(int)
	before := s.api
	after := server.New(next, server.Config{})
	hasChanged := false
	s.api = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isWrite := r.Method != http.MethodGet
		switch {
		case hasChanged && isWrite:
			*writes++
		case isWrite && !strings.HasSuffix(r.URL.Path, api.BatchSuffix):
			assert.Must(s.t, s.node.Sync(r.Context()))
			meanwhile()
			hasChanged = true
		}
		if hasChanged {
			after.ServeHTTP(w, r)
		} else {
			before.ServeHTTP(w, r)
		}
	})
	return writes
}

func TestImportFailsIfARestartHasLostKeys(t *testing.T) {
	for name, wasImported := range map[string]bool{"that it wrote": false, "that needed no write": true} {
		t.Run(name, func(t *testing.T) {
			withTwoAgents(t, func(t *testing.T, s *subject, other *selkie.Node) {
				if wasImported {
					s.mustRun(exportOf("k", 5, 1), "map import m")
				}
				writes := s.changeIdentityAtSync(other, func() { assert.Must(t, other.Map("m").Delete("k1")) })
				code, _, said := s.runWith(exportOf("k", 5, 1), "map", "import", "m")
				if code != exit.Failed || !strings.Contains(said, "run it again") || !strings.HasSuffix(said, "differs from the input in 1 key") {
					t.Errorf("exit code %d: %s", code, said)
				}
				assert.Equal(t, "writes after the comparison", *writes, 0)
				s.mustRun(exportOf("k", 5, 1), "map import m")
				assert.Equal(t, "the keys after a second import", other.Maps()["m"], 5)
			})
		})
	}
}

func TestImportSucceedsIfANewIdentityHasAllKeys(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, other *selkie.Node) {
		writes := s.changeIdentityAtSync(other, func() {})
		_, said := s.mustRun(exportOf("k", 5, 1), "map import m --replace")
		assert.Equal(t, "the message", said, "entries read: 5, added: 5, changed: 0, deleted: 0\n")
		assert.Equal(t, "writes after the comparison", *writes, 0)
	})
}

func TestListingOfARestartedAgentHasAWarning(t *testing.T) {
	const member = `"addr":"10.0.0.1:1","state":"alive"`
	a, _, said := appOfAnswers(t, "200 {"+member+"}", "200 []", "200 {"+member+`,"incomplete":"no seed has answered"}`)
	assert.Must(t, a.listEntries(t.Context(), "m", false))
	assert.Equal(t, "there is a warning", strings.Contains(said.String(), incompleteWarning), true)
}

func TestWaitCountsTheMembersOfTheAgentThatIsReady(t *testing.T) {
	a, _, _ := appOfAnswers(t, "200 "+membersLine(2), "200 ready", "200 "+membersLine(1))
	w := &waiter{ready: true, members: 2}
	clitest.WantError(t, "the end of the stream", w.await(t.Context(), a.remote), "is gone")
	clitest.WantError(t, "the condition", w.unmet, "1 of 2 members")
}
