package doctor

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/describe"
	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/inspect"
)

func at(i int) string { return fmt.Sprintf("10.0.0.%d:7946", i) }

func member(t *testing.T, i int, state string) (m selkie.Member) {
	t.Helper()
	if err := json.Unmarshal(fmt.Appendf(nil, `{"name":"m%d","addr":%q,"generation":1,"state":%q}`, i, at(i), state), &m); err != nil {
		t.Fatal(err)
	}
	return m
}

// healthy returns the evidence of four members without a fault. The agent is the first.
func healthy(t *testing.T) *Evidence {
	t.Helper()
	e := &Evidence{
		Self: client.Self{Member: member(t, 0, "alive"), Encrypted: true, Version: "v1"}, IsReady: true, Versions: make(map[string]string),
		Keys: &client.Keys{Keys: []client.Key{{ID: "k1", Held: true, Primary: true}}},
		Disk: &api.Disk{Dir: "data", WriteSeconds: 0.002, FreeBytes: new(uint64(1 << 30))},
	}
	for i := range 4 {
		m, survey := member(t, i, "alive"), inspect.Survey{RTTs: make(map[string]int64), Paths: make(map[string]inspect.Paths)}
		for k := range 4 {
			if k != i {
				survey.RTTs[at(k)], survey.Paths[at(k)] = 100, inspect.Paths{}
			}
		}
		e.Members, e.Answers = append(e.Members, m), append(e.Answers, Answer{MemberRef: describe.Ref(m), Survey: survey})
		e.Versions[at(i)] = "v1"
	}
	return e
}

func TestEachFaultIsOneFindingWithARemedy(t *testing.T) {
	others := []client.MemberRef{describe.Ref(member(t, 2, "alive"))}
	for want, fault := range map[string]func(*Evidence){
		`^$`:                                   func(*Evidence) {},
		`fail agent: it is not ready`:          func(e *Evidence) { e.IsReady = false },
		`fail agent: it is not ready: copying`: func(e *Evidence) { e.IsReady, e.NotReady = false, "copying the maps" },
		`warn agent: strangers`:                func(e *Evidence) { e.Problems = []concern.Problem{{Kind: "refused", Text: "strangers"}} },
		`warn agent: unusable`:                 func(e *Evidence) { e.Problems = []concern.Problem{{Kind: "token", Text: "unusable"}} },

		`warn members: down: m9 `: func(e *Evidence) { e.Members = append(e.Members, member(t, 9, "down")) },
		`fail members: no answer .*: m3 `: func(e *Evidence) {
			e.Answers[3] = Answer{MemberRef: e.Answers[3].MemberRef, Error: "no"}
			e.Keys.Keys[0].Missing, e.Versions[at(3)] = []client.MemberRef{e.Answers[3].MemberRef}, ""
		},
		`warn members: several members have one name: m1 .*10.0.0.1:.*, m1 .*10.0.0.2:`: func(e *Evidence) {
			assert.Must(t, json.Unmarshal(fmt.Appendf(nil, `{"name":"m1","addr":%q,"generation":1,"state":"alive"}`, at(2)), &e.Members[2]))
		},
		`warn members: a different list .*: m1 `:   func(e *Evidence) { e.Answers[1].Digest++ },
		`fail members: the problem "storage": m2 `: func(e *Evidence) { e.Answers[2].Problems = []string{"storage"} },

		`fail udp: no member reaches m3 `: func(e *Evidence) {
			for i := range 3 {
				e.Answers[i].RTTs[at(3)], e.Answers[3].RTTs[at(i)] = -1, -1
				e.Answers[i].Paths[at(3)] = inspect.Paths{Large: 1400}
			}
		},
		`fail tcp: m2 .* reaches no member \(refused`: func(e *Evidence) {
			for to := range e.Answers[2].Paths {
				e.Answers[2].Paths[to] = inspect.Paths{Stream: "refused"}
			}
		},
		`fail large packets: it fails from m1 .* to m2 .*1400 bytes`: func(e *Evidence) { e.Answers[1].Paths[at(2)] = inspect.Paths{Large: 1400} },

		`warn clocks: .*m1 .* behind`: func(e *Evidence) {
			e.Answers[1].Clock = e.Answers[1].Clock.Add(-5 * time.Second)
			e.Answers[2].Clock, e.Answers[2].Elapsed = e.Answers[2].Clock.Add(5*time.Second), 5*time.Second // a slow question
		},
		`fail clocks: .*all differ`: func(e *Evidence) { e.Answers[0].Clock = e.Answers[0].Clock.Add(25 * time.Hour) },

		`warn keys: packets are not encrypted`:      func(e *Evidence) { e.Self.Encrypted = false },
		`fail keys: .*k1.*missing at m2 `:           func(e *Evidence) { e.Keys.Keys[0].Missing = others },
		`fail keys: key k2 .*missing at this agent`: func(e *Evidence) { e.Keys.Keys = append(e.Keys.Keys, client.Key{ID: "k2", Using: others}) },
		`fail keys: .*no encryption yet`:            func(e *Evidence) { e.Keys.Keys = append(e.Keys.Keys, client.Key{ID: "none", Using: others}) },
		`warn keys: .*its first key`:                func(e *Evidence) { e.Keys.Keys = append(e.Keys.Keys, client.Key{ID: "none", Held: true}) },
		`warn keys: a rotation`:                     func(e *Evidence) { e.Keys.Keys = append(e.Keys.Keys, client.Key{ID: "k2", Held: true, Using: others}) },
		`^()$`:                                      func(e *Evidence) { e.Versions[at(1)] = unknownVersion },
		`warn versions: v1 at m0 .*; v2 at m1`:      func(e *Evidence) { e.Versions[at(1)] = "v2" },

		`warn seeds: empty`:     func(e *Evidence) { e.Warnings = []api.Warning{{Kind: api.WarningSeeds, Text: "empty"}} },
		`warn handlers: failed`: func(e *Evidence) { e.Warnings = []api.Warning{{Kind: api.WarningHandlers, Text: "failed"}} },

		`fail disk: .*no space`:    func(e *Evidence) { e.Disk.Error = "no space" },
		`warn disk: .* takes 2s`:   func(e *Evidence) { e.Disk.WriteSeconds = 2 },
		`warn disk: only 1 MiB .*`: func(e *Evidence) { *e.Disk.FreeBytes = 1 << 20 },
	} {
		e := healthy(t)
		fault(e)
		var said []string
		for _, f := range Examine(e) {
			if f.Level != OK {
				said = append(said, fmt.Sprintf("%s %s: %s; do: %s", f.Level, f.Check, f.Text, f.Remedy))
			}
		}
		if all := strings.Join(said, "\n"); len(said) > 1 || !regexp.MustCompile(want).MatchString(all) || strings.HasSuffix(all, "do: ") {
			t.Errorf("want %s, got:\n%s", want, all)
		}
	}
}

func TestWhatWasNotTriedIsNotCalledFine(t *testing.T) {
	e := healthy(t)
	e.Keys, e.Disk = nil, nil
	for i := range e.Answers {
		e.Answers[i].Paths = nil
	}
	var skipped []string
	for _, f := range Examine(e) {
		if f.Level == Skipped {
			skipped = append(skipped, f.Check)
		}
	}
	if got, want := strings.Join(skipped, ", "), "tcp, large packets, keys, disk"; got != want {
		t.Errorf("skipped: %s, want %s", got, want)
	}
}

func TestTCPOfMembersWithoutStreamsIsNotCalledFine(t *testing.T) {
	e := healthy(t)
	for _, a := range e.Answers {
		for to := range a.Paths {
			a.Paths[to] = inspect.Paths{IsStreamUntried: true}
		}
	}
	if tcp, big := streams(e)[0], large(e)[0]; tcp.Level != Skipped || big.Level != OK {
		t.Errorf("tcp: %v; large packets: %v", tcp, big)
	}
}

func TestOldAddressOfAMemberThatHasMovedIsNoFinding(t *testing.T) {
	e := healthy(t)
	var old selkie.Member
	assert.Must(t, json.Unmarshal(fmt.Appendf(nil, `{"name":"m1","addr":%q,"generation":0,"state":"down"}`, at(9)), &old))
	e.Members = append(e.Members, old)
	for _, f := range Examine(e) {
		assert.Equal(t, f.Text, f.Level, OK)
	}
}

func TestPauseIsAWarningThatExplainsASlowDiskButNotUnreadiness(t *testing.T) {
	e := healthy(t)
	e.Problems = []concern.Problem{{Kind: "paused", Text: "for 9s"}}
	e.IsReady = false
	e.Disk.WriteSeconds = 9
	found := agent(e)
	assert.Equal(t, "the remedy for unreadiness", found[0].Remedy, concern.NotReady.Remedy)
	assert.Equal(t, "the level of the pause", found[1].Level, Warning)
	assert.Equal(t, "the setting is named", strings.Contains(found[1].Remedy, "--longest-pause"), true)
	assert.Equal(t, "the disk is excused", strings.Contains(disk(e)[0].Remedy, "paused"), true)
}

func TestRemedyForASilentMemberDependsOnWhoReachesIt(t *testing.T) {
	for name, test := range map[string]struct {
		rtts []int64 // These are the pings of the first members. The others have not tried.
		want concern.Kind
	}{
		"we reach it":             {[]int64{100, -1, -1}, concern.SurveyIgnored},
		"only another reaches it": {[]int64{-1, -1, 100}, concern.BeyondCut},
		"nobody reaches it":       {[]int64{-1, -1, -1}, concern.NoSurvey},
		"only we have tried":      {[]int64{-1}, concern.NoSurvey},
		"nobody has tried":        {nil, concern.NoSurvey},
	} {
		e := healthy(t)
		e.Answers[3] = Answer{MemberRef: e.Answers[3].MemberRef, Error: "no answer"}
		for _, a := range e.Answers {
			delete(a.RTTs, at(3))
		}
		for i, rtt := range test.rtts {
			e.Answers[i].RTTs[at(3)] = rtt
		}
		found := members(e)
		if len(found) != 1 || found[0].Remedy != test.want.Remedy {
			t.Errorf("%s: the findings are %v", name, found)
		}
	}
}
