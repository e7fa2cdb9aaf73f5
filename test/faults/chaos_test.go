package faults

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/internal/dev/long"
	"github.com/selkie-go/selkie/internal/dev/mutate"
	"github.com/selkie-go/selkie/internal/dev/repeat/replay"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed")
	seedCount = flag.Uint64("seeds", long.Pick[uint64](2, 6), "the number of seeds")
	oneSeed   = flag.Uint64("seed", 0, "run only this seed, and print its whole history")
	without   = flag.String("without", "^$", "skip the steps whose names match this regular expression")
	with      = flag.String("with", "", "begin each run with the step of this name")
	plant     = flag.Int("plant", 0, "the number of a bug in relaybugs.txt, if the test is built with these (see .ci/sim)")
)

var replayable = replay.Test{
	Package: "./test/faults",
	Args:    []string{"-test.run", "KeepTheir", "-seed", "{}"},
	Flags:   []string{"with", "without", "relayed", "transport", "leases", "size"},
	Bugs:    "relaybugs.txt",
}

// A step is a workload or a fault. Costly ones have low weights.
type step struct {
	name   string
	weight int
	// slowWeight is the weight in clusters with a long probe period, where days pass cheaply.
	slowWeight int
	do         func(*cluster)
}

var steps = []step{
	{"writes", 200, 150, (*cluster).someWrites},
	{"write race", 50, 30, (*cluster).writeRace},
	{"write burst", 30, 10, (*cluster).writeBurst},
	{"merges", 60, 40, (*cluster).someMerges},
	{"outgrow a value", 10, 0, (*cluster).outgrowValue},
	{"fill the maps", 1, 0, (*cluster).fillMaps},
	{"ordered writes", 40, 0, (*cluster).orderedWrites},
	{"outrun the rate", 2, 0, (*cluster).outrunRate},
	{"sync", 40, 10, (*cluster).awaitAndCrash},
	{"tags", 40, 10, (*cluster).changeTags},
	{"services", 60, 10, (*cluster).changeServices},
	{"weights", 30, 10, (*cluster).changeWeights},
	{"resign a lease", 30, 0, (*cluster).resignLease},
	{"replace a holder", 30, 0, (*cluster).replaceHolder},
	{"broadcasts", 100, 0, (*cluster).someBroadcasts},
	{"mixed load", 8, 0, (*cluster).mixedLoad},
	{"requests", 60, 0, (*cluster).someRequests},
	{"large requests", 2, 0, (*cluster).largeRequests},
	{"too many requests", 4, 0, (*cluster).tooManyRequests},
	{"leave under requests", 10, 0, (*cluster).leaveUnderRequests},
	{"hopeless requests", 10, 0, (*cluster).hopelessRequests},
	{"scarce workload", 30, 0, (*cluster).scarceWorkload},

	{"scarce resources", 20, 0, (*cluster).scarceResources},
	{"loss", 40, 0, (*cluster).losePackets},
	{"slow uploads", 20, 0, (*cluster).slowUploads},
	{"one-way cut", 30, 0, (*cluster).cutOneWay},
	{"silent server", 25, 0, (*cluster).silentServer},
	{"partition", 40, 20, (*cluster).partition},
	{"block UDP or TCP", 30, 0, (*cluster).blockProtocol},
	{"reset streams", 20, 0, (*cluster).resetStreams},
	{"failing relay", 60, 0, (*cluster).failingRelay},
	{"heal", 20, 10, (*cluster).heal},
	{"slow receiver", 20, 0, (*cluster).slowReceiver},
	{"stop", 70, 20, (*cluster).stopOne},
	{"restart", 40, 20, (*cluster).startAll},
	{"stop all", 25, 30, (*cluster).stopAll},
	{"power cut", 25, 0, (*cluster).powerCut},
	{"remove members", 20, 0, (*cluster).removeMembers},
	{"late joiner", 20, 0, (*cluster).lateJoiner},
	{"two joiners", 10, 0, (*cluster).twoJoiners},
	{"full disk", 20, 0, (*cluster).fillDisk},
	{"old disk", 10, 20, (*cluster).oldDisk},
	{"damaged disk", 10, 0, (*cluster).damageDisk},
	{"wrong clock", 15, 10, (*cluster).wrongClock},
	{"new address", 15, 0, (*cluster).changeAddress},
	{"return among replacements", 10, 20, (*cluster).returnAmongReplacements},
	{"rotate keys", 10, 0, (*cluster).rotateKeys},
	{"idle", 5, 0, (*cluster).idle},
	{"days pass", 0, 20, (*cluster).daysPass},
	{"away for days", 0, 30, (*cluster).awayForDays},
	{"settle", 30, 20, (*cluster).settle},
}

// extraSteps are drawn apart from the plan, and follow some of its steps. A new one therefore
// changes no plan, and the seeds that .ci/sim replays keep their steps.
var extraSteps = []step{
	{name: "drop large datagrams", do: (*cluster).dropLargeDatagrams},
	{name: "slow topic", do: (*cluster).slowTopic},
	{name: "call burst", do: (*cluster).callBurst},
	{name: "dying caller", do: (*cluster).dyingCaller},
}

const (
	// An extra step follows one in extraRarity steps of the plan.
	extraRarity = 30
	// The number of an extra step exceeds that of the step before it by extraOffset.
	extraOffset = 100
)

func TestNodesKeepTheirPromises(t *testing.T) {
	skipped, err := regexp.Compile(*without)
	if err != nil {
		t.Fatal(err)
	}
	checkFlags(t)
	mutate.Plant(*plant)
	first, count := *firstSeed, *seedCount
	if *oneSeed != 0 {
		first, count = *oneSeed, 1
	}
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			replayable.Run(t, seed, func() {
				synctest.Test(t, func(t *testing.T) { run(t, seed, skipped) })
			})
		})
	}
}

// checkFlags refuses the values with which a run would pass without doing what was meant.
func checkFlags(t *testing.T) {
	if !slices.Contains([]string{"", "udp", "tcp", "tls"}, *onlyTransport) {
		t.Fatalf("there is no transport %q", *onlyTransport)
	}
	if !slices.Contains([]string{"", "small", "large"}, *fixedSize) {
		t.Fatalf("there is no size %q", *fixedSize)
	}
	flag.Visit(func(f *flag.Flag) {
		if *oneSeed != 0 && (f.Name == "first" || f.Name == "seeds") {
			t.Fatalf("-%s has no effect beside -seed; for internal/tools/repeat, put it before the package", f.Name)
		}
	})
}

func run(t *testing.T, seed uint64, skipped *regexp.Regexp) {
	plan := rand.New(rand.NewPCG(seed, 0))
	c := newCluster(t, seed, plan)
	defer func() { t.Log(c.network.Trace()) }()
	defer c.close()
	defer c.report(t, seed, *oneSeed != 0)
	c.settle()
	c.eventually(60, c.checkIntroductions)
	count := 6 + plan.IntN(14)
	if c.isSlow() {
		count = 6
	}
	take := func(number int, s step, stream uint64) {
		// What one step draws depends on the nodes, and must not change the later steps.
		c.rand = rand.New(rand.NewPCG(seed, stream))
		if skipped.MatchString(s.name) && s.name != *with {
			return
		}
		if !replay.Take(t, number, s.name) {
			return
		}
		c.note("", "-- %s", s.name)
		s.do(c)
		c.wait(pick(c.rand, 0, 0, 0, 5*time.Millisecond, 100*time.Millisecond, 1100*time.Millisecond, 4*c.period))
	}
	extras := rand.New(rand.NewPCG(seed, 1))
	for i := range count {
		s := drawStep(plan, c.isSlow())
		if i == 0 && *with != "" && !c.isSlow() {
			s = stepNamed(t, *with)
		}
		take(i, s, plan.Uint64())
		if extras.IntN(extraRarity) == 0 && !c.isSlow() {
			take(i+extraOffset, pick(extras, extraSteps...), extras.Uint64())
		}
	}
	c.rand = rand.New(rand.NewPCG(seed, plan.Uint64()))
	c.settle()
}

func stepNamed(t *testing.T, name string) step {
	all := slices.Concat(steps, extraSteps)
	i := slices.IndexFunc(all, func(s step) bool { return s.name == name })
	if i < 0 {
		t.Fatalf("there is no step %q", name)
	}
	return all[i]
}

func drawStep(r *rand.Rand, isSlow bool) (drawn step) {
	total := 0
	for _, s := range steps {
		weight := s.weight
		if isSlow {
			weight = s.slowWeight
		}
		if total += weight; r.IntN(total) < weight {
			drawn = s
		}
	}
	return drawn
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// sleep passes virtual time.
func sleep(d time.Duration) { time.Sleep(d) }

// The first answer that such a member gets only tells it to take a higher generation.
func TestMemberThatRestartsWithASlowClockIsNotReadyWithoutTheMaps(t *testing.T) {
	long.Only(t)
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, seed, rand.New(rand.NewPCG(seed, 0)))
			defer c.close()
			defer c.report(t, seed, false)
			c.settle()
			for _, h := range c.hosts {
				c.setClock(h, -time.Hour)
			}
			c.lateJoiner()
		})
	}
}
