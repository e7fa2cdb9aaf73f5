package joining

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/transcript"
	"github.com/selkie-go/selkie/swim"
)

// TestTranscripts runs the files in testdata. The member ann is older than ben, and seeds have five
// seconds to answer. After each command, it prints what the machine has asked for, and its stage if
// that has changed. The commands are:
//
//	ann is heard|goes down|leaves
//	ann sends its list|its tags
//	ann has new tags                     which have not arrived yet
//	copy ann joined|joining|alone        a copy of the maps has ended, and the member was in that state
//	search [ann]                         a search among members that have not joined; the named one waits for a seed
//	join                                 Join has found a cluster for a node that was alone
//	wait DURATION
func TestTranscripts(t *testing.T) {
	transcript.Run(t, "testdata", func(t *testing.T) transcript.Interpreter {
		r := newRig(t, Config{})
		return func(words []string) []string {
			before := r.Standing()
			r.outputs = nil
			r.apply(inputOf(t, words)...)
			if r.Standing() != before {
				r.record("=> %s", describe(r.Standing()))
			}
			return r.outputs
		}
	})
}

func describe(s Standing) string {
	if s.IsRefreshing {
		return "catches up"
	}
	if s.WasAlone {
		return "has started a cluster"
	}
	return [...]string{
		AwaitingMaps: "awaits the maps", AwaitingList: "awaits the member list", AwaitingMetadata: "awaits names and tags", Joined: "has joined",
	}[s.Stage]
}

func inputOf(t *testing.T, words []string) []input {
	var id swim.ID
	for _, member := range []swim.ID{ann, ben} {
		if i := slices.Index(words, nameOf(member)); i >= 0 {
			id, words = member, slices.Delete(words, i, i+1)
		}
	}
	if len(words) == 2 && words[0] == "wait" {
		d, err := time.ParseDuration(words[1])
		assert.Must(t, err)
		return all(after(d))
	}
	command := strings.Join(words, " ")
	if id == (swim.ID{}) && command != "search" && command != "join" {
		t.Fatalf("the command %q is unknown, or lacks its member", command)
	}
	inputs, ok := map[string][]input{
		"is heard":       all(hear(id)),
		"goes down":      all(becomes(id, swim.Down)),
		"leaves":         all(becomes(id, swim.Left)),
		"sends its list": all(listFrom(id)),
		"sends its tags": all(lacksTags(id, false)),
		"has new tags":   all(lacksTags(id, true)),
		"copy joined":    all(copied(Copy{From: id, HasJoined: true})),
		"copy joining":   all(copied(Copy{From: id})),
		"copy alone":     all(copied(Copy{From: id, HasJoined: true, WasAlone: true})),
		"search":         all(searchFinds(map[swim.ID]Outcome{id: {IsWaiting: true}})),
		"join":           all(restart),
	}[command]
	if !ok {
		t.Fatalf("there is no command %q", command)
	}
	return inputs
}
