package memberlist

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// A rig is the bridge of the member a, with a host that records.
type rig struct {
	*bridge
	t      *testing.T
	now    swim.Instant
	events []string
	sent   []mlwire.Message

	catchUps, dials int
}

func newRig(t *testing.T) *rig {
	r, c := &rig{t: t, now: 1}, DefaultLANConfig()
	c.LogOutput, c.DeadNodeReclaimTime = io.Discard, time.Minute
	r.bridge, _ = newBridge(c, member("a", 1), r, newLogger(c), func() swim.Instant { return r.now }, rand.New(rand.NewPCG(1, 2)))
	return r
}

func member(name string, incarnation uint32) *mlwire.Member {
	return &mlwire.Member{Name: name, Addr: []byte{192, 0, 2, name[0]}, Port: 7946, Meta: []byte("m"), Vsn: []byte{1, 5, 2, 0, 0, 0}, Incarnation: incarnation}
}

func (r *rig) probing() (bool, time.Duration) { return false, 0 }
func (r *rig) isBehind() bool                 { return false }

func (r *rig) send(_ target, content []byte) {
	var err error
	if r.sent, err = new(mlwire.Layers).ParseDatagram(r.sent, slices.Clone(content)); err != nil || len(content) > r.config.room() {
		r.t.Fatal(len(content), err)
	}
}

func (r *rig) notify(kind NodeEventType, n *Node) {
	r.events = append(r.events, []string{"join ", "leave ", "update "}[kind]+n.Name)
}
func (r *rig) conflict(n, _ *Node)               { r.events = append(r.events, "conflict "+n.Name) }
func (*rig) pinged(*Node, time.Duration, []byte) {}
func (r *rig) dial(identity, target)             { r.dials++ }
func (*rig) rejoin(target)                       {}
func (r *rig) catchUp()                          { r.catchUps++ }
func (*rig) verify(*mlwire.Member, uint32)       {}
func (*rig) repair(target)                       {}

func (r *rig) pass(d time.Duration) {
	for end := r.now.Add(d); r.now < end; r.runTimers() {
		r.now = min(end, r.now.Add(r.wake()))
	}
}

var stateNames = []string{"alive", "suspect", "dead", "left"}

// hear applies an input of the test vectors.
func (r *rig) hear(input string, m *mlwire.Member) {
	if strings.Contains(input, "other meta") {
		m.Meta = []byte("new")
	} else if strings.Contains(input, "other") {
		m.Port++
	}
	_, from, _ := strings.Cut(input, " from ")
	switch input[0] {
	case 'a':
		r.handleAlive(m)
	case 's':
		r.handleAccusation(&mlwire.Message{Kind: mlwire.Suspect, Member: *m, From: cmp.Or(from, "c")}, 1)
	case 'd', 'l':
		r.handleAccusation(&mlwire.Message{Kind: mlwire.Dead, Member: *m, From: cmp.Or(from, m.Name)}, 0)
	}
}

type mergeCase struct {
	Known, Input, Entry string
	Incarnation         uint32
	Events              []string
	Health              int
	After               struct {
		State, Meta string
		Incarnation uint32
	}
}

func mergeCases(t *testing.T) (others, self []mergeCase) {
	var all struct {
		Merge struct {
			Gossip   []mergeCase
			PushPull []mergeCase `json:"push_pull"`
		}
		Self []mergeCase `json:"about_self"`
	}
	text, err := os.ReadFile("../mlwire/testdata/vectors.json")
	if err = cmp.Or(err, json.Unmarshal(text, &all)); err != nil || len(all.Merge.PushPull) == 0 {
		t.Fatal(err)
	}
	return append(all.Merge.Gossip, all.Merge.PushPull...), all.Self
}

// differ adjusts the expected result where selkie differs on purpose.
func (c *mergeCase) differ() {
	said := c.Input + c.Entry
	switch {
	case c.After.State == "dead" && c.Known != "dead": // one accuser is not enough
		c.After.State, c.Events = "suspect", nil
	case c.After.State == "suspect" && !strings.HasPrefix(said, "alive"): // a later suspicion replaces an earlier one
		c.After.Incarnation = max(c.After.Incarnation, c.Incarnation)
	case c.Known == "dead" && c.Incarnation == 5 && (said == "left" || said == "dead from b"): // it need not be looked for
		c.After.State = "left"
	}
}

func TestUpdatesAreMergedAsByTheOriginal(t *testing.T) {
	cases, _ := mergeCases(t)
	for _, c := range cases {
		r := newRig(t)
		if c.Known != "unknown" {
			r.hear("alive", member("b", 5))
			r.hear(strings.Replace(c.Known, "dead", "dead from c", 1), member("b", 5))
		}
		if c.Known == "dead" {
			r.pass(10 * time.Second)
		}
		r.events = nil
		if m := member("b", c.Incarnation); c.Entry == "" {
			r.hear(c.Input, m)
		} else {
			m.State = slices.Index(stateNames, c.Entry)
			r.handleEntry(m)
		}
		c.differ()
		got := mergeCase{}.After
		for _, m := range r.list()[1:] {
			got.State, got.Meta, got.Incarnation = stateNames[m.State], fmt.Sprintf("%x", m.Meta), m.Incarnation
		}
		if got != c.After || !slices.Equal(r.events, c.Events) {
			t.Errorf("%+v: %+v, %v", c, got, r.events)
		}
	}
}

func TestUpdatesAboutUsAreRefutedAsByTheOriginal(t *testing.T) {
	_, cases := mergeCases(t)
	for _, c := range cases {
		r := newRig(t)
		input, left := strings.CutPrefix(c.Input, "after it left: ")
		if left || input == "it leaves" {
			r.leave()
		}
		fmt.Sscanf(input, "%s %d", new(string), &c.Incarnation)
		r.hear(input, member("a", c.Incarnation))
		if r.self.Incarnation != max(c.After.Incarnation, 1) || r.core.Stats().Health != c.Health || !slices.Equal(r.events, c.Events) { // ours does not wrap
			t.Errorf("%+v: %d, %v", c, r.self.Incarnation, r.events)
		}
	}
}

func TestEachAccuserIsPassedOnAndConfirms(t *testing.T) {
	r := newRig(t)
	for i := range 300 {
		r.hear("alive", member(fmt.Sprint(i), 1))
	}
	r.hear("suspect from 1", member("0", 1))
	r.hear("suspect from 2", member("0", 1))
	r.hear("suspect from 3", member("0", 1))
	r.pass(12 * time.Second)
	for _, from := range []string{"1", "2", "3"} {
		if !slices.ContainsFunc(r.sent, func(m mlwire.Message) bool { return m.From == from }) {
			t.Error("no suspect message from", from)
		}
	}
	if !slices.Contains(r.events, "leave 0") {
		t.Error("the suspicion is not shorter")
	}
}

func TestOwnAddressTakesTheFormThatOthersKnow(t *testing.T) {
	r, earlier := newRig(t), member("a", 3)
	earlier.Addr, earlier.State = net.IP(earlier.Addr).To16(), int(StateDead)
	if r.handleEntry(earlier); len(r.list()[0].Addr) != 16 || r.list()[0].Incarnation != 4 {
		t.Error(r.list())
	}
}

// FuzzBridge checks that events, the list and the core agree after any inputs.
func FuzzBridge(f *testing.F) {
	for seed := range byte(30) {
		script := make([]byte, 2000)
		rand.NewChaCha8([32]byte{seed}).Read(script)
		f.Add(script)
	}
	f.Fuzz(func(t *testing.T, script []byte) {
		r, active := newRig(t), map[string]bool{"a": true}
		for ; len(script) >= 4; script = script[4:] {
			r.play(script[0], member(string('a'+script[1]%5), uint32(script[2]%6)), script[3])
			for _, event := range r.events {
				kind, name, _ := strings.Cut(event, " ")
				if kind == "conflict" {
					continue
				}
				if active[name] == (kind == "join") {
					t.Fatal(event, "is out of order")
				}
				active[name] = kind != "leave"
			}
			r.events, r.sent = nil, nil
			for known := range r.core.Known() {
				if p := r.peers.byName[known.ID.name]; active[p.Name] != known.Active() || p.isActive() != known.Active() || known.Active() && swim.Incarnation(p.Incarnation) != known.Incarnation {
					t.Fatal(known, p.Member, active)
				}
			}
		}
	})
}

func (r *rig) play(op byte, m *mlwire.Member, n byte) {
	other := member(string('a'+n%5), 0)
	message := &mlwire.Message{Member: *m, SeqNo: r.pings.last - uint32(n%4), SourceNode: other.Name, SourceAddr: other.Addr, SourcePort: other.Port, WantsNack: true}
	switch op %= 13; op {
	default:
		r.hear([]string{"alive", "alive, other meta", "alive, other port", "suspect from ", "dead from "}[op]+other.Name, m)
	case 5:
		m.State = int(n % 5)
		r.handleEntry(m)
	case 6:
		r.handlePing(message, target{}, nil)
	case 7:
		r.handleIndirectPing(message)
	case 8:
		r.handleAck(message, 0)
	case 9:
		r.handleNack(message, []mlwire.Message{{Kind: mlwire.Suspect, Member: *m, From: other.Name}})
	case 10:
		r.handleDial(r.pings.probe.to, swim.Dialled(n%3))
	case 11:
		r.pass(time.Millisecond << (n % 16))
	case 12:
		if r.setMeta([]byte{n}); n < 4 {
			r.leave()
		}
	}
}

func TestMemberThatReturnsWhileOriginalsMayRememberItIsAskedToRefute(t *testing.T) {
	for away, want := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
		r := rigAfterLeave(t, away)
		r.handleEntry(member("b", 1))
		asked := slices.ContainsFunc(r.sent, func(m mlwire.Message) bool { return m.Kind == mlwire.Suspect && m.Incarnation == 3 })
		if waits := len(r.events) == 0; asked != want || waits != want {
			t.Errorf("after %v: asked %v, with the events %v", away, asked, r.events)
		}
		if r.hear("alive", member("b", 4)); !slices.Equal(r.events, []string{"join b"}) {
			t.Errorf("after %v: its refutation caused the events %v", away, r.events)
		}
	}
}
