package swim

import (
	"fmt"
	"testing"
	"time"
)

// suspected returns a core that holds members like these suspect, with that proof.
func suspected(t *testing.T, p Proof, names ...string) *testCore {
	t.Helper()
	known := []string{"b", "c"}
	for i := range 40 {
		known = append(known, fmt.Sprintf("m%02d", i))
	}
	c := newTestCore(t, witnesses(), "a", append(known, names...)...)
	c.noProbes()
	for _, name := range names {
		u := claim(name, 1, Suspect, 0, "b", "c")
		u.Proof = p
		if err := c.hear("b", gossip, u); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// lasts returns how long it takes until a member is down. Meanwhile some are heard.
func (c *testCore) lasts(name string, heard ...string) time.Duration {
	c.t.Helper()
	for began := c.now; ; c.run(10 * time.Millisecond) {
		if m, _ := c.Member(name); m.State == Down || c.now.Sub(began) > time.Minute {
			return c.now.Sub(began)
		}
		for _, from := range heard {
			c.heard(from)
		}
	}
}

// Rules 4.3 and 4.4: a witnessed suspicion lasts for a part of LongestPause, unless many
// are silent at once, the suspect was heard, or we heard nobody.
func TestWitnessedSuspicionsAreShort(t *testing.T) {
	short := 4*time.Second + suspected(t, ProofWitnessed).members.size().spread
	near := func(d time.Duration) bool { return d >= short && d <= short+200*time.Millisecond }
	if got := suspected(t, ProofWitnessed, "x", "y").lasts("x", "b"); !near(got) {
		t.Errorf("two suspects among 45 members: %v, not %v", got, short)
	}
	if got := suspected(t, ProofSilent, "x").lasts("x", "b"); got < short+time.Second {
		t.Errorf("without a proof: %v", got)
	}
	if got := suspected(t, ProofWitnessed, "x", "y", "z").lasts("x", "b"); got < short+time.Second {
		t.Errorf("three suspects among 46 members: %v", got)
	}
	if got := suspected(t, ProofWitnessed, "x").lasts("x"); got < short+time.Second {
		t.Errorf("nobody was heard: %v", got)
	}
	c := suspected(t, ProofWitnessed, "x")
	c.run(time.Second)
	c.heard("x")
	if got := c.lasts("x", "b"); got < short {
		t.Errorf("the suspect was heard: %v more", got)
	}
}

// Rule 4.5: a member that learns of a witnessed verdict before it knew of the suspicion
// waits only for the answer to its final notice, if two members tell it. One may lie.
func TestWitnessedVerdictOfTwoLeavesTheFinalNotice(t *testing.T) {
	u := claim("m01", 1, Down, 0, "b", "c")
	u.Proof = ProofWitnessed
	for _, test := range []struct {
		tellers     []string
		least, most time.Duration
	}{
		{[]string{"b", "c"}, 400 * time.Millisecond, 600 * time.Millisecond},
		{[]string{"b", "b", "b"}, 4 * time.Second, 11 * time.Second},
	} {
		c := suspected(t, ProofSilent)
		for _, from := range test.tellers {
			if err := c.hear(from, gossip, u); err != nil && err != DropOldRecord {
				t.Fatal(err)
			}
		}
		if m, _ := c.Member("m01"); m.State != Suspect {
			t.Errorf("at once it is %v", m)
		}
		if got := c.lasts("m01", "b"); got < test.least || got > test.most {
			t.Errorf("told by %v, it took %v", test.tellers, got)
		}
	}
}

// Rule 4.3: a record from a sync is no proof.
func TestProofsAreNotSynchronised(t *testing.T) {
	c := suspected(t, ProofSilent)
	u := claim("m01", 1, Suspect, 0, "b", "c")
	u.Proof = ProofWitnessed
	c.know(u)
	if s := c.suspicionOf("m01"); s.proof != ProofSilent {
		t.Errorf("the owner said %v", s.proof)
	}
}

// prove merges a record of b with a proof, from a member.
func (g *rig) prove(from string, state State, p Proof) {
	u := claim("b", 1, state, 0)
	u.Proof, g.in.Header.Src = p, who{from, 1}
	g.apply(&u, origin{})
}

func TestProofsThatChangeNothing(t *testing.T) {
	g := newRig(t, "b")
	g.cfg.LongestPause = Off
	g.prove("c", Suspect, ProofWitnessed)
	g.dial(g.record("b"))
	equal(t, "proof while proofs are off", g.suspicion("b").proof, ProofSilent)
	equal(t, "dials", len(g.out.Dials), 0)

	for ours, theirs := range map[Proof]Proof{ProofRefused: ProofWitnessed, ProofWitnessed: ProofSilent} {
		g = newRig(t, "b")
		g.know("b suspect 0")
		g.record("b").flags |= isOpen
		g.suspicions.strengthenProof(g.record("b"), ours)
		before := *g.suspicion("b")
		g.prove("c", Down, theirs)
		g.prove("d", Down, theirs)
		equal(t, "after verdicts with a weaker proof", *g.suspicion("b"), before)
	}
}

func TestBadHealthDelaysAnEarlyVerdict(t *testing.T) {
	g := newRig(t, "b", "c")
	g.members.times(0).heard = g.now // not after the suspicion began
	g.prove("c", Suspect, ProofWitnessed)
	s := g.suspicion("b")
	g.now = s.deadline()
	equal(t, "healthy", g.suspicions.mayDeclareDown(0, s), true)
	g.health.add(1)
	equal(t, "unhealthy", g.suspicions.mayDeclareDown(0, s), false)
}
