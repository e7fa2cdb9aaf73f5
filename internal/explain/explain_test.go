package explain

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const born = 1_700_000_000_000

var noon = time.UnixMilli(born).Add(time.Hour)

func record(i int, state string, generation uint64) Member {
	m := Member{Name: fmt.Sprint("m", i), Addr: fmt.Sprint("a", i), State: state, Generation: generation, Self: i == 0}
	m.Tags = map[string]string{"zone": fmt.Sprint(i % 5)}
	if state != alive {
		m.Cause = &Cause{Proof: "silent", Accusers: []string{"a9", "a0"}}
	}
	return m
}

func cluster(n int) (all []Member) {
	for i := range n {
		all = append(all, record(i, alive, born))
	}
	return all
}

func contains(t *testing.T, got any, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%q is not in %v", want, got)
		}
	}
}

func restarted(t *testing.T, h *History) *History {
	t.Helper()
	next := new(History)
	if text, err := h.Save(); err != nil || next.Restore(text) != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return next
}

func TestVerdictsAreJudgedByTheNextGeneration(t *testing.T) {
	for _, test := range []struct {
		proof                     string
		before, next, incarnation uint64
		gap                       bool
		want                      string
	}{
		{"silent", born, born, 1, false, wrong},
		{"silent", born, born + 1, 0, true, wrong},
		{"silent", born, born + 50, 0, false, unknown},
		{"silent", born, born + 5000, 0, false, right},
		{"silent", born, born + 5000, 0, true, unknown},
		{"refused", born, born + 5000, 0, true, right},
		{"refused", born, born + 1, 0, false, unknown},            // its clock was set back
		{"silent", born / 1000, born/1000 + 1, 0, false, unknown}, // foca
		{"silent", born, born, 0, true, down},                     // an old record
		{"silent", born, born - 1, 0, true, down},
	} {
		h, gone, back := new(History), record(1, down, test.before), record(1, alive, test.next)
		gone.Cause.Proof, back.Incarnation = test.proof, test.incarnation
		if h.Note(noon, gone, 0); test.gap {
			h = restarted(t, h)
		}
		h.Note(noon.Add(time.Minute), back, 0)
		if why, _ := h.Scene(noon, nil).Why("m1"); why.Episodes[0].Word != test.want {
			t.Errorf("%+v: %v", test, why)
		}
	}
}

func TestHistoryIsBoundedAndKeepsVerdicts(t *testing.T) {
	var h History
	h.Note(noon, record(1, down, born), 0)
	for range 100 {
		h.Note(noon, record(1, suspect, born+1), 0)
		h.Note(noon, record(1, alive, born+1), 0)
	}
	if all := h.byAddr["a1"]; len(all) != maxEpisodes || !all[0].declared() {
		t.Errorf("episodes: %v", all)
	}
	contains(t, h.Scene(noon, cluster(10)).Overview(Agent{}).Lanes, "It flaps", "first by m9", "then by this agent")
	for i := range maxMembers {
		h.Note(noon.Add(time.Second), record(i+2, down, born), 0)
	}
	if len(h.byAddr) > maxMembers || h.byAddr["a1"] != nil {
		t.Errorf("%d members, the oldest has %v", len(h.byAddr), h.byAddr["a1"])
	}
}

func TestPartitionIsOneLane(t *testing.T) {
	var h History
	members := cluster(1000)
	for i := 2; i < 1000; i += 5 {
		members[i] = record(i, down, born)
		h.Note(noon, members[i], 0)
	}
	o := h.Scene(noon, members).Overview(Agent{})
	contains(t, o.Headline, "200 of 1,000 members are down, all with zone=2")
	if contains(t, o.Lanes, "side with 800"); len(o.Lanes) != 1 {
		t.Errorf("%d lanes", len(o.Lanes))
	}
	zones := make(map[string]int)
	for _, m := range h.Scene(noon, members).Sample(24) {
		zones[m.Tags["zone"]]++
	}
	contains(t, zones, "map[0:6 1:6 3:6 4:6]")
	for _, m := range cluster(1000) {
		m.Generation++
		h.Note(noon, m, 0)
	}
	o = h.Scene(noon, cluster(1000)).Overview(Agent{Keys: []Key{{ID: "k", Missing: []string{"m3"}, Using: 1}, {ID: "old", Missing: []string{"m1"}, Accepting: []string{"m2"}}}})
	contains(t, o.Lanes, "200 of the processes came back")
	contains(t, o.Findings, "m9 suspected 200 members that were alive")
	contains(t, o.Rollout, "key k 999 1000", "m3 is without it", "It is accepted by m2")
}

func TestSurveyNamesWhatDiffers(t *testing.T) {
	contains(t, Compare([]Row{{Name: "a"}}).Text, "too few answers")
	contains(t, Compare([]Row{
		{Name: "a", RTTs: []float64{0, -1, -1}, Clock: Offset(2*time.Second, 2*time.Second)},
		{Name: "b", RTTs: []float64{1, 0, -1}, Clock: Offset(-time.Minute, 0), Digest: 1},
		{Name: "c"},
	}).Text, "c did not answer. Pings failed: a → b. They list different active members. Clocks differ: b is 60 s behind.")
}

func TestMembersThatLeftDoNotHideACommonTag(t *testing.T) {
	members := cluster(45)
	for i := range members {
		if i >= 15 {
			members[i].State = left
		} else if i%5 == 2 {
			members[i].State = down
		}
	}
	contains(t, new(History).Scene(noon, members).Overview(Agent{}).Headline, "3 of 15 members are down, all with zone=2")
}

func TestAccuserOfEndedProcessesIsNotBlamed(t *testing.T) {
	var h History
	for i := 1; i <= 3; i++ {
		gone := record(i, down, born)
		gone.Cause.Proof = "refused"
		h.Note(noon, gone, 0)
		h.Note(noon, record(i, alive, born+1), 0) // restarted with a clock that was set back
	}
	if findings := h.Scene(noon, cluster(10)).Overview(Agent{}).Findings; len(findings) > 0 {
		t.Error(findings)
	}
}

func TestRecordOfAnEarlierProcessChangesNoEpisode(t *testing.T) {
	var h History
	h.Note(noon, record(1, down, born), 0)
	h.Note(noon, record(1, left, born-5000), 0)
	contains(t, h.Note(noon, record(1, alive, born+1), 0), "Wrongly declared down")
}

func TestMissingTagDoesNotLookLikeAnUnknownVersionOfSelkie(t *testing.T) {
	members := cluster(3)
	for i := range members {
		members[i].Version = "v1"
	}
	members[2].Tags["version"] = "7"
	names := func() (all []string) {
		for _, share := range new(History).Scene(noon, members).Overview(Agent{}).Rollout {
			all = append(all, share.Name)
		}
		return all
	}
	if got := fmt.Sprintf("%q", names()); got != `["selkie v1" "no tag version" "tag version=7"]` {
		t.Error(got)
	}
	members[1].Version, members[2].State = "", left
	if got := fmt.Sprintf("%q", names()); got != `["selkie not known" "selkie v1"]` {
		t.Errorf("with the tag only on a member that left: %s", got)
	}
}

func TestTheCauseOfAFailureIsGivenOnce(t *testing.T) {
	var h History
	members := cluster(3)
	members[1] = record(1, down, born)
	members[1].Cause.Proof = "refused"
	h.Note(noon, members[1], 0)
	s := h.Scene(noon, members)
	why, _ := s.Why("m1")
	if text := fmt.Sprint(why.Episodes[0].Text, why.Episodes[0].Steps); strings.Count(text, "refuses connections") != 1 {
		t.Errorf("the history is %s", text)
	}
	o := s.Overview(Agent{})
	contains(t, o.Lanes[0].Cause, "its machine refuses connections")
	contains(t, o.Summary, "1 failure detected since")
}
