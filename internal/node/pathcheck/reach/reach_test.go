package reach

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/swim"
)

func witness(n byte) Witness {
	id, _ := swim.NewID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, n}), 7946), 1)
	return Witness{ID: id}
}

var (
	self    = Self{Advertised: netip.MustParseAddrPort("10.0.0.100:7946"), Bound: netip.MustParseAddrPort("0.0.0.0:7946")}
	well    = Trial{HasAnswered: true, Outcomes: [numPaths]Outcome{Works, Works, Works, Works}}
	noTCP   = Trial{HasAnswered: true, Outcomes: [numPaths]Outcome{Works, Works, Works, Refused}}
	deaf    = Trial{HasAnswered: true, Outcomes: [numPaths]Outcome{Silent, Works, Silent, Silent}}
	busy    = Trial{HasAnswered: true, Outcomes: [numPaths]Outcome{Works, Works}}
	silence = Trial{Outcomes: [numPaths]Outcome{Silent, Silent}}
)

// A rig runs a monitor among members whose trials always end alike.
type rig struct {
	*Monitor
	now     swim.Instant
	results []Trial // of the members, in the order in which they are candidates
	asked   int
}

func newRig(results ...Trial) *rig {
	r := &rig{Monitor: NewMonitor(time.Minute), now: swim.Instant(time.Second), results: results}
	r.Suspect(r.now, swim.ID{})
	return r
}

// pass runs the rounds that are due in some time. Each takes two seconds.
func (r *rig) pass(d time.Duration) Report {
	var all []Witness
	for i := range r.results {
		all = append(all, witness(byte(i)))
	}
	end := r.now.Add(d)
	for r.Due() < end {
		r.now = max(r.now, r.Due())
		var trials []Trial
		for _, w := range r.Begin(r.now, all) {
			trial := r.results[w.ID.Addr().AddrPort().Addr().As4()[3]]
			trial.Witness = w
			trials = append(trials, trial)
		}
		r.now, r.asked = r.now.Add(2*time.Second), r.asked+len(trials)
		r.Finish(r.now, trials)
	}
	r.now = max(r.now, end)
	return r.Report(self)
}

func TestHealthyMemberAsksOneWitnessOnce(t *testing.T) {
	r := newRig(well, well, well)
	if report := r.pass(24 * time.Hour); report != (Report{}) || r.asked != 1 || !r.HasDecided() {
		t.Errorf("%+v after %d trials", report, r.asked)
	}
}

func TestOneWitnessThatReachesUsOutweighsOthers(t *testing.T) {
	r := newRig(deaf, deaf, deaf, well)
	if report := r.pass(time.Minute); report != (Report{}) {
		t.Errorf("%+v", report)
	}
}

func TestPathHasToFailThreeTimes(t *testing.T) {
	r := newRig(noTCP)
	if report := r.pass(4 * time.Second); report != (Report{}) || r.HasDecided() {
		t.Errorf("after two rounds: %+v", report)
	}
	if report := r.pass(time.Second); !strings.Contains(report.Streams, "are refused") || r.IsUnreachable() {
		t.Errorf("after three rounds: %+v", report)
	}
}

func TestBusyWitnessIsAskedAgainAndChangesNothing(t *testing.T) {
	r := newRig(busy)
	r.pass(10 * time.Second)
	r.results[0] = noTCP
	want := r.pass(time.Minute)
	r.results[0] = busy
	if got := r.pass(time.Minute); got != want || want.Streams == "" {
		t.Errorf("%+v, and before that %+v", got, want)
	}
}

func TestLastingFaultsCostLittle(t *testing.T) {
	for most, result := range map[int]Trial{130: noTCP, 15: silence} {
		r := newRig(result)
		if r.pass(time.Hour); r.asked > most {
			t.Errorf("%d trials in an hour, with %v", r.asked, result.Outcomes)
		}
	}
}

func TestSymptomsDoNotStartChecksFasterThanThePause(t *testing.T) {
	r := newRig(well)
	for range 70 {
		r.Suspect(r.now, witness(0).ID)
		r.pass(time.Second)
	}
	if most := int(r.now.Sub(0)/Pause) + 1; r.asked > most || r.asked < 2 {
		t.Errorf("%d trials, want at most %d", r.asked, most)
	}
}

func TestSilentWitnessesCountOnlyWhileTheyAreHeard(t *testing.T) {
	r := newRig(silence, silence)
	if report := r.pass(time.Minute); report != (Report{}) {
		t.Fatalf("as the last survivor: %+v", report)
	}
	r.Heard(r.now, witness(0).ID)
	r.Heard(r.now, witness(1).ID)
	if report := r.pass(10 * time.Second); report.Datagrams == "" || r.IsUnreachable() {
		t.Errorf("when they are heard: %+v", report)
	}
	if report := r.pass(20 * time.Second); report != (Report{}) {
		t.Errorf("soon after their last packets: %+v", report)
	}
	r.Heard(r.now, witness(0).ID)
	r.DeclaredDown(r.now)
	if report := r.pass(40 * time.Second); report.Unreachable == "" {
		t.Errorf("when they have declared us down: %+v", report)
	}
	if report := r.pass(2 * time.Minute); report != (Report{}) {
		t.Errorf("long after their last packets: %+v", report)
	}
}

func FuzzFormat(f *testing.F) {
	f.Add(Question{1, 2, true, true}.Append(nil))
	f.Add(Answer{Misled, 3, netip.MustParseAddr("fe80::1")}.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if q, ok := ReadQuestion(b); ok {
			if again, _ := ReadQuestion(q.Append(nil)); again != q {
				t.Errorf("%+v became %+v", q, again)
			}
		}
		if a, ok := ReadAnswer(b); ok {
			if again, _ := ReadAnswer(a.Append(nil)); again != a || a.Dial >= numOutcomes {
				t.Errorf("%+v became %+v", a, again)
			}
		}
	})
}

func TestPauseAfterACleanRoundCountsFromItsBeginning(t *testing.T) {
	r := newRig(well, well, well)
	began := r.now
	r.pass(time.Second)
	r.Suspect(r.now, swim.ID{})
	if got := r.Due().Sub(began); got != Pause {
		t.Errorf("the next round is due %v after the first began, want %v", got, Pause)
	}
}
