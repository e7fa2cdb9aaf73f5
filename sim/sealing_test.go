package sim

import (
	"maps"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

// settledSealedRun is settledRun for a sealed cluster.
func settledSealedRun(t *testing.T, nodes int) *PlanRun {
	t.Helper()
	r := Plan{Seed: 1, Profile: LAN.Name, Wire: WireSealed, Nodes: nodes}.Begin(nil)
	r.settled(t, nodes-1)
	return r
}

// kept fails the test for each broken promise.
func (r *PlanRun) kept(t *testing.T) {
	t.Helper()
	for _, v := range r.World.Violations {
		t.Error(v)
	}
}

// broke reports whether a promise was broken.
func (r *PlanRun) broke(invariant string) bool {
	for _, v := range r.World.Violations {
		if v.Invariant == invariant {
			return true
		}
	}
	return false
}

// No promise breaks in sealed clusters.
func TestSealedClustersKeepTheirPromises(t *testing.T) {
	long.Only(t)
	wire := WireSealed
	for seed := range uint64(100) {
		p := Draw(seed, Mix{MaxNodes: 16, Least: time.Minute, Most: 3 * time.Minute, Wire: &wire})
		for _, v := range p.Run(nil).Violations {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

// The random numbers of sealing follow from the seed too.
func TestSameSeedSameSealedRun(t *testing.T) {
	long.Only(t)
	wire := WireSealed
	for seed := range uint64(20) {
		p := Draw(seed, Mix{MaxNodes: 8, Least: time.Minute, Most: time.Minute, Wire: &wire})
		if a, b := p.Run(nil), p.Run(func(Event) {}); a.Hash != b.Hash || !maps.Equal(a.Coverage, b.Coverage) {
			t.Errorf("seed %d: %x, then %x", seed, a.Hash, b.Hash)
		}
	}
}

// A sealed packet is not larger than MaxPacket of the plan.
func TestSealedPacketsLeaveRoomForTheSeal(t *testing.T) {
	r := settledSealedRun(t, 3)
	n := r.World.Node(0)
	if got, want := n.core.Config().MaxPacket, LAN.Config.MaxPacket-sealed.Overhead; got != want {
		t.Errorf("packets of the core have %d bytes, not %d", got, want)
	}
	least := swim.Config{MaxPacket: leastPacket()}
	if got := WireSealed.config(least, 0).MaxPacket; got != leastPacket() {
		t.Errorf("the smallest packets shrink to %d bytes", got)
	}
	if got := WireSealed.config(swim.Config{MaxPacket: 64}, 0).MaxPacket; got != 64 {
		t.Errorf("a mistake becomes %d", got)
	}
	before := n.Traffic
	r.World.Run(time.Minute)
	packets, bytes := n.Traffic.Packets-before.Packets, n.Traffic.Bytes-before.Bytes
	if most := packets * uint64(60+sealed.Usual); packets < 100 || bytes < packets*sealed.Usual || bytes > most {
		t.Errorf("%d packets have %d bytes", packets, bytes)
	}
}

// A new member is challenged once. Members that know each other are not.
func TestNewMemberIsChallengedOnce(t *testing.T) {
	r := settledSealedRun(t, 4)
	w := r.World
	if w.oracle.coverage[coverChallengeAnswered] == 0 {
		t.Error("no challenge was sent while the cluster formed")
	}
	w.Run(time.Minute)
	before := w.oracle.coverage[coverChallengeAnswered]
	w.Run(10 * time.Minute)
	if again := w.oracle.coverage[coverChallengeAnswered]; again != before {
		t.Errorf("%d challenges among members that know each other", again-before)
	}
	r.kept(t)
}

// Replayed and damaged packets are refused before the core sees them, so all members stay
// honest.
func TestReplayedAndDamagedPacketsAreRefused(t *testing.T) {
	r := settledSealedRun(t, 6)
	w := r.World
	r.begin(Fault{Name: "replay", Kind: FaultLink, For: 5 * time.Minute, Link: &Link{Replay: 0.5, Flip: 0.1, Unchecked: true, Duplicate: 0.2}})
	r.begin(Fault{Name: "noise", Kind: FaultNoise, For: 5 * time.Minute, Every: time.Second, Amount: 4})
	r.begin(Fault{Name: "restart", Kind: FaultRestart, For: 5 * time.Minute, Every: 30 * time.Second, Each: time.Second, InTurn: true})
	w.Run(5 * time.Minute)
	r.heal(nil)
	r.settled(t, 5)
	r.kept(t)
	reached := w.oracle.reached()
	for _, point := range []string{"lost replay", "lost forged", "lost unknown", "lost short", "lost version", "lost payload"} {
		if reached[point] == 0 {
			t.Errorf("never reached: %s", point)
		}
	}
	if !w.oracle.honest {
		t.Error("no false packet was opened, but the members no longer count as honest")
	}
}

// The checks find a process that forgets its replay windows.
func TestLostReplayWindowBreaksAPromise(t *testing.T) {
	r := settledSealedRun(t, 3)
	w := r.World
	r.begin(Fault{Name: "twice", Kind: FaultLink, Link: &Link{Duplicate: 1, Spread: time.Second}})
	var forget func()
	forget = func() {
		n := w.Node(1)
		n.sealer.box = newSealer(n, n.core.Self().ID, 1).box
		w.After(100*time.Millisecond, forget)
	}
	forget()
	w.Run(10 * time.Second)
	if !r.broke("S23") {
		t.Error("no promise broke")
	}
}

// Packets of another cluster are refused, even with the same key.
func TestSealedClustersStayApart(t *testing.T) {
	r := settledSealedRun(t, 4)
	r.begin(Fault{Name: "a", Kind: FaultReuse, For: time.Minute, Nodes: Nodes(2), Amount: 1})
	r.World.Run(40 * time.Second)
	if got := r.view(2); got != 0 {
		t.Errorf("one of another cluster sees %d members", got)
	}
	if r.World.oracle.reached()["lost other-cluster"] == 0 {
		t.Error("no packet came to the other cluster")
	}
	r.settled(t, 3)
	r.kept(t)
}

// Random packets that are sealed with the key reach the cores.
func TestForgedPacketsWithTheKeyAreBelieved(t *testing.T) {
	r := settledSealedRun(t, 4)
	w := r.World
	drops := func() (sum uint64) {
		for _, d := range w.total().Drops {
			sum += d
		}
		return sum
	}
	before := drops()
	r.begin(Fault{Name: "a", Kind: FaultGarbage, For: time.Minute, Every: time.Second, Amount: 16})
	r.begin(Fault{Name: "b", Kind: FaultLies, For: time.Minute, Every: time.Second, Amount: 4, Nodes: Nodes(1)})
	w.Run(time.Minute)
	if w.oracle.honest || drops() == before {
		t.Error("the packets had no effect")
	}
	r.kept(t)
}

// A process that moves to another address has a new socket there, and a new session.
func TestNewAddressBeginsANewSession(t *testing.T) {
	r := settledSealedRun(t, 4)
	n := r.World.Node(3)
	was := n.sealer
	n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.ChangeIdentity(ID{Node: 2, Life: 9}, rt) })
	if n.sealer == was || n.sealer.ids[0] != (ID{2, 9}) {
		t.Errorf("it goes on as %v", n.sealer.ids)
	}
	moved := n.sealer
	n.Do(func(c *Core, rt swim.Runtime[ID]) error { return c.ChangeIdentity(ID{Node: 2, Life: 10}, rt) })
	if n.core.Self().ID.Node == 2 && n.sealer != moved {
		t.Error("a renewal began another session")
	}
	if r.broke("S23") {
		t.Error(r.World.Violations)
	}
}

// Sender and receiver of a packet are those that the codec reads.
func TestSenderAndReceiverAreReadAsTheCodecDoes(t *testing.T) {
	r := settledRun(t, 5)
	rng := newRNG(1, "ends")
	var p swim.Packet[ID]
	for range 2000 {
		data := randomData(rng, r.World, r.World.Node(0))
		src, dst, ok := ends(data)
		if codec.Parse(data, &p) == nil && (!ok || src != p.Header.Src || dst != p.Header.Dst) {
			t.Fatalf("%v to %v, %v, of %v", src, dst, ok, &p.Header)
		}
	}
	for n := range 28 {
		ends(make([]byte, n))
	}
}

// The time of a box does not decrease when the clock jumps back.
func TestTimeOfABoxNeverDecreases(t *testing.T) {
	r := settledSealedRun(t, 3)
	n := r.World.Node(0)
	before := n.sealer.time(n)
	n.StepClock(-time.Hour)
	if now := n.sealer.time(n); now < before {
		t.Errorf("%d, then %d", before, now)
	}
	r.World.Run(10 * time.Second)
	r.kept(t)
}
