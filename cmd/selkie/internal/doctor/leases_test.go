package doctor

import (
	"fmt"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestLeasesAreDescribedAndUnknownHoldersAreNotNone(t *testing.T) {
	voters := []client.Voter{{Name: "a", Leader: true, Reachable: true}, {Name: "b", Reachable: true}, {Name: "c"}}
	none, held := []client.Holder{}, []client.Holder{{Lease: "job", Name: "me", Member: "b"}}
	with := func(kind string) []concern.Problem {
		return []concern.Problem{{Kind: kind, Text: "a problem"}}
	}
	for want, e := range map[string]Evidence{
		"[]":                {Leader: &client.Leader{Unavailable: "no group"}, Problems: with("clock")},
		"[fail: a problem]": {Leader: &client.Leader{Unavailable: "no group"}, Problems: with("leader-unfounded")},
		"[skip: the voters and holders are unknown: busy]": {LeaderError: "busy"},
		"[ok: the voters are a (Raft leader) ok: no lease is held]": {
			Leader: &client.Leader{Founded: true, Voters: voters[:1], Holders: none},
		},
		"[ok: the voters are a (Raft leader) ok: the group begins to grant leases in 9s]": {
			Leader: &client.Leader{Founded: true, Voters: voters[:1], Holders: none, GrantsIn: 9 * time.Second},
		},
		"[warn: the voters are a (Raft leader), b, c (unreachable) ok: 1 lease is held: job by me on b]": {
			Leader: &client.Leader{Founded: true, Voters: voters, Holders: held},
		},
		"[skip: the voters are c (unreachable), but this agent does not know all members yet ok: no lease is held]": {
			Leader: &client.Leader{Founded: true, Voters: voters[2:], Holders: none}, Self: client.Self{Incomplete: "it has just joined"},
		},
		"[fail: the holders are unknown: c is missing]": {
			Leader: &client.Leader{Founded: true, Voters: voters[2:], Unavailable: "c is missing"},
		},
		"[fail: a problem skip: the holders are unknown; the voters are c (unreachable)]": {
			Leader: &client.Leader{Founded: true, Voters: voters[2:], Unavailable: "c is missing"}, Problems: with("leader-majority"),
		},
	} {
		var got []string
		for _, f := range leases(&e) {
			got = append(got, fmt.Sprintf("%s: %s", f.Level, f.Text))
		}
		assert.Equal(t, "findings", fmt.Sprint(got), want)
	}
}
