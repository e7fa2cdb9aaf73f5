package main

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

const (
	entryA = `{"key":"a","value":"MQ==","value_text":"1"}`
	entryB = `{"key":"b","value":"Mg==","value_text":"2"}`

	incompleteSelf = `{"addr":"10.0.0.1:1","state":"alive","incomplete":"no seed answers"}`
	snapshotOfA    = `{"snapshot":true,"entries":[` + entryA + "]}\n"
)

func refusing(status int) func(*tokenAgent, http.ResponseWriter) {
	return func(_ *tokenAgent, w http.ResponseWriter) { server.Refuse(w, status, "not now") }
}

func havingMapBytes(size int) func(*tokenAgent, http.ResponseWriter) {
	return func(_ *tokenAgent, w http.ResponseWriter) {
		fmt.Fprintf(w, `{"map_bytes":%d}`, size)
	}
}

func TestMapWatchPrefersTheStreamThatKeepsAProxyOpen(t *testing.T) {
	changes := "\n" + `{"snapshot":false,"entries":[` + entryB + `,{"key":"a","deleted":true}]}` + "\n"
	g := newTokenAgent(t, answering("{}"), havingMapBytes(100), answering(snapshotOfA+changes))
	assert.Equal(t, "the exit code", exitCodeOf(g.app.watchMap(t.Context(), "m")), exit.Unreachable)
	assert.Equal(t, "the output", g.out.String(), "a=1\nb=2\na was deleted\n")
	assert.Equal(t, "the messages", g.said.String(), "")
}

func TestMapWatchTakesThePlainStreamIfBatchesAreRefusedOrCostly(t *testing.T) {
	self := answering("{}")
	plain := answering(entryA + "\n")
	for name, g := range map[string]*tokenAgent{
		"an older agent":     newTokenAgent(t, self, havingMapBytes(100), refusing(http.StatusBadRequest), plain),
		"an unready agent":   newTokenAgent(t, self, havingMapBytes(100), refusing(http.StatusServiceUnavailable), plain),
		"an unknown cluster": newTokenAgent(t, answering(incompleteSelf), plain),
		"large maps":         newTokenAgent(t, self, havingMapBytes(maxSnapshotBytes+1), plain),
		"an unknown size":    newTokenAgent(t, self, refusing(http.StatusForbidden), plain),
	} {
		assert.Equal(t, "the exit code with "+name, exitCodeOf(g.app.watchMap(t.Context(), "m")), exit.Unreachable)
		assert.Equal(t, "the output with "+name, g.out.String(), "a=1\n")
	}
}

func TestMapWatchOutlivesANewTokenOfAnAgentThatDoesNotKnowItsCluster(t *testing.T) {
	g := newTokenAgent(t,
		answering(incompleteSelf),
		revokingAfter(entryA+"\n", "second", "second"),
		refusing(http.StatusServiceUnavailable),
		answering(entryA+"\n"+entryB+"\n"),
	)
	assert.Equal(t, "the exit code", exitCodeOf(g.app.watchMap(t.Context(), "m")), exit.Unreachable)
	assert.Equal(t, "the output", g.out.String(), "a=1\nb=2\n")
	assert.Equal(t, "the messages", g.said.String(), "selkie: warning: "+incompleteWarning+"\n"+
		"selkie: the token has changed; connecting again\n"+
		"selkie: warning: "+missedDeletionsWarning+"\n")
}
