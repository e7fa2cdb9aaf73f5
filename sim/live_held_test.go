package sim

import (
	"testing"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// holdingRun returns the run of a calm cluster with held streams, and counts its notifications.
func holdingRun(t *testing.T, nodes int) (r *PlanRun, told map[string]int) {
	t.Helper()
	r = Plan{Seed: 1, Profile: LAN.Name, Nodes: nodes, Config: swim.Config{HoldStreams: true}}.Begin(nil)
	r.World.Run(10 * time.Second)
	told = map[string]int{}
	for _, n := range r.World.nodes {
		n.OnNotify = func(note swim.Notification[ID]) {
			if note.Kind == swim.NotifyDown || note.Kind == swim.NotifySuspect {
				told[note.Member.State.String()]++
			}
		}
	}
	t.Cleanup(func() {
		for _, v := range r.World.Violations {
			t.Error(v)
		}
	})
	return r, told
}

// Rule 11.1.
func TestEachMemberHoldsOneStreamAndTakesOne(t *testing.T) {
	r, _ := holdingRun(t, 20)
	for _, n := range r.World.nodes {
		if s := &n.streams; len(s.all) != 2 || s.own == nil || !s.own.open {
			t.Errorf("%d has %d streams, its own is %+v", n.number, len(s.all), s.own)
		}
	}
}

func TestOnlyAKilledProcessOnAnHonestMachineIsSuspectedAtOnce(t *testing.T) {
	for _, test := range []struct {
		beside Fault
		want   bool
	}{
		{Fault{Kind: FaultLostICMP}, true},
		{Fault{Kind: FaultKernel, Amount: int64(KernelProxy)}, false},
		{Fault{Kind: FaultKernel, Amount: int64(KernelSilent)}, false},
		{Fault{Kind: FaultReject}, false},
	} {
		r, told := holdingRun(t, 6)
		r.promises.not("the plan lacks the fault", "L17")
		test.beside.Nodes = Nodes(4)
		r.begin(test.beside)
		r.World.Node(4).Crash()
		if r.World.Run(200 * time.Millisecond); told["suspect"] == 5 != test.want {
			t.Errorf("%v: %v", test.beside, told)
		}
	}
}

func TestNoFirewallMakesARunningMemberLookKilled(t *testing.T) {
	for _, fault := range []Fault{{Kind: FaultReset, Every: time.Second}, {Kind: FaultReject}, {Kind: FaultReject, Amount: 1}} {
		r, told := holdingRun(t, 6)
		r.promises.not("the plan lacks the fault", "L2")
		fault.Nodes = Nodes(4)
		fault.For = 4 * time.Second
		r.begin(fault)
		if r.World.Run(20 * time.Second); told["down"] > 0 {
			t.Errorf("%v: %v", fault, told)
		}
		r.settled(t, 5)
	}
}

// Rules 11.1 and 11.4.
func TestNeitherLeavesNorQuickRestartsAreDowns(t *testing.T) {
	r, told := holdingRun(t, 8)
	for i := range uint32(8) {
		r.World.Run(6 * time.Second)
		r.begin(Fault{Kind: FaultCrash, Nodes: Nodes(i), For: 480 * time.Millisecond})
		r.World.Run(6 * time.Second)
		r.begin(Fault{Kind: FaultLeave, Nodes: Nodes(i), For: 2 * time.Second, Amount: int64(time.Millisecond)})
	}
	if r.World.Run(10 * time.Second); told["down"] > 0 || told["left"] < 8*7 {
		t.Error(told)
	}
}
