package explain

import (
	"fmt"
	"testing"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestHealthNamesTheWorstConcernAndNeverGuesses(t *testing.T) {
	offer := func(o Offer) func([]Member, *Agent) {
		return func(members []Member, _ *Agent) { members[1].Services = []Offer{o} }
	}
	for want, change := range map[string]func([]Member, *Agent){
		"ok: All 4 members are alive []": offer(Offer{Name: "shop", Unusable: "its agent is restarting", Kept: true}),
		"ok: All 4 members are alive [This agent warns: it has failed]": func(_ []Member, a *Agent) {
			a.Warnings = []concern.Problem{{Kind: "handlers", Text: "it has failed"}}
		},
		"outage: No lease is granted: the voters have no majority [This agent reports: why m3 is down.]": func(members []Member, a *Agent) {
			members[3].State, a.Problems, a.Leases = down, []concern.Problem{{Kind: "leader-majority", Text: "why"}}, &Leases{IsUnavailable: true}
		},
		"failure: This agent is not ready [This agent is not ready: its seed has another key.]": func(_ []Member, a *Agent) {
			a.NotReady, a.Problems = "its seed has another key", []concern.Problem{{Kind: "leader-unfounded", Text: "why"}}
		},
		"failure: The voters do not answer [The holders of leases are unknown: why.]": func(_ []Member, a *Agent) {
			a.Leases = &Leases{IsUnavailable: true, Unavailable: "why"}
		},
		"failure: This agent is not ready [This agent is not ready: joining. shop is failing on m1.]": func(members []Member, a *Agent) {
			members[1].Services, a.NotReady, a.IsUninformed = []Offer{{Name: "shop", Unusable: "timeout", Fails: true}}, "joining", true
		},
		"failure: This agent's certificate is not accepted [This agent reports: a stranger; this member's has expired]": func(_ []Member, a *Agent) {
			a.Problems = []concern.Problem{{Kind: "certificate", Text: "a stranger; this member's has expired", Causes: []concern.Concern{{Kind: concern.UnknownCA}, {Kind: concern.OwnCertificate(concern.Expired)}}}}
		},
		"outage: shop has no usable endpoint [No endpoint of shop is usable: m1 (not renewed). If it is meant to be gone, run 'selkie deregister NAME=PORT' on those members.]": offer(
			Offer{Name: "shop", Unusable: "not renewed", Fails: true, Expired: true}),
		"warning: A key rotation is not finished [A rotation is not finished: key new is in use at m1.]": func(_ []Member, a *Agent) {
			a.Keys = []Key{{ID: "new", Encrypting: []string{"m1"}}}
		},
		"warning: A key rotation is not finished [Key new is accepted by m1, but not by m2.]": func(_ []Member, a *Agent) {
			a.Keys = []Key{{ID: "old", IsPrimary: true, Missing: []string{"m3"}}, {ID: "new", Accepting: []string{"m1"}, Refusing: []string{"m2"}}}
		},
		"failure: Some members lack a key that is in use [Key new is in use, but is missing at m2.]": func(_ []Member, a *Agent) {
			a.Keys = []Key{{ID: "new", IsPrimary: true, Refusing: []string{"m2"}}}
		},
	} {
		members, a := cluster(4), Agent{}
		change(members, &a)
		o := new(History).Scene(noon, members).Overview(a)
		assert.Equal(t, "the judgement", fmt.Sprintf("%s: %s %v", o.Level, o.Headline, o.Findings), want)
	}
}

func TestPauseDisplacesNoOtherWarningFromTheHeadline(t *testing.T) {
	scene := new(History).Scene(noon, cluster(4))
	for _, a := range []Agent{
		{Problems: []concern.Problem{{Kind: "lost", Text: "some were dropped"}}},
		{Health: maxHealthScore + 1},
	} {
		want := scene.Health(a).Headline
		a.Problems = append([]concern.Problem{{Kind: "paused", Text: "for 9s"}}, a.Problems...)
		assert.Equal(t, "the headline", scene.Health(a).Headline, want)
	}
}
