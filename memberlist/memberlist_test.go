package memberlist

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

func create(t *testing.T, network *MockNetwork, name string, changes ...func(*Config)) *Memberlist {
	t.Helper()
	c := DefaultLANConfig()
	c.Name, c.BindAddr, c.BindPort, c.LogOutput = name, "127.0.0.1", 0, io.Discard
	if network != nil {
		c.Transport = network.NewTransport(name)
	}
	for _, change := range changes {
		change(c)
	}
	m, err := Create(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Shutdown() })
	return m
}

func join(m, seed *Memberlist) error {
	_, err := m.Join([]string{seed.LocalNode().Address()})
	return err
}

// A hook is a log and most delegates. Each method calls it.
type hook func() error

func (h hook) Write(b []byte) (int, error)                     { return len(b), h() }
func (h hook) NotifyAlive(*Node) error                         { return h() }
func (h hook) NotifyMerge([]*Node) error                       { return h() }
func (h hook) NotifyJoin(*Node)                                { h() }
func (h hook) NotifyLeave(*Node)                               { h() }
func (h hook) NotifyUpdate(*Node)                              { h() }
func (h hook) NotifyPingComplete(*Node, time.Duration, []byte) { h() }
func (h hook) AckPayload() []byte                              { h(); return nil }

func TestMembersJoinPingAndLeaveOverSockets(t *testing.T) {
	patient := func(c *Config) { c.ProbeInterval, c.ProbeTimeout = time.Minute, 20*time.Second }
	events := make(chan NodeEvent, 3)
	a, b := create(t, nil, "a", patient, func(c *Config) { c.Events = &ChannelEventDelegate{events} }), create(t, nil, "b", patient)
	if n, err := b.Join([]string{"/x", "x:y", "a/" + a.LocalNode().Address()}); n != 1 || len(a.Members())+len(b.Members()) != 4 {
		t.Fatal(n, err)
	}
	_, err := b.Ping("a", &net.UDPAddr{IP: a.LocalNode().Addr, Port: a.config.BindPort})
	if err = errors.Join(err, b.Leave(0), b.Leave(0), b.Shutdown()); err != nil || b.Leave(0) == nil || join(b, a) == nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(<-events, <-events, <-events); got != "{0 a} {0 b} {1 b}" {
		t.Error(got)
	}
}

func TestJoinIsRefused(t *testing.T) {
	no := hook(func() error { return errors.New("no") })
	for name, change := range map[string]func(*Config){
		"label":    func(c *Config) { c.Label = "other" },
		"key":      func(c *Config) { c.SecretKey = make([]byte, 16) },
		"versions": func(c *Config) { c.DelegateProtocolMin, c.DelegateProtocolVersion, c.DelegateProtocolMax = 2, 4, 5 },
		"merge":    func(c *Config) { c.Merge = no },
		"alive":    func(c *Config) { c.Alive = no },
		"network":  func(c *Config) { c.CIDRsAllowed, _ = ParseCIDRs([]string{"10.0.0.0/8"}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			var network MockNetwork
			a, b := create(t, &network, "a", change), create(t, &network, "b")
			if join(a, b); name != "merge" { // that delegate is not asked about gossip
				join(b, a)
				time.Sleep(time.Minute)
			}
			if a.stats().Alive > 0 {
				t.Error(name, "does not keep b out")
			}
		})
	}
}

func TestBlockedDelegatesAndLogStopNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		blocked := hook(func() error { <-t.Context().Done(); return nil })
		noStreams := func(c *Config) { c.DisableTcpPings = true }
		a := create(t, &network, "a", func(c *Config) { c.Events, c.Ping, c.LogOutput = blocked, blocked, blocked })
		b, c := create(t, &network, "b", noStreams), create(t, &network, "c", noStreams)
		join(a, b)
		join(c, a)
		time.Sleep(time.Minute)
		c.Shutdown()
		time.Sleep(time.Minute)
		if a.Shutdown(); a.NumMembers() != 2 || b.NumMembers() != 2 || a.stats().Refutations > 0 {
			t.Error(a.Members(), b.Members(), a.stats().Refutations)
		}
	})
}

func TestDeadMembersNameIsFreeAndItsAddressJoinsNoOtherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		a, b := create(t, &network, "a"), create(t, &network, "b")
		join(b, a)
		b.Shutdown()
		network.port--
		stranger := create(t, &network, "b", func(c *Config) { c.Name = "stranger" })
		time.Sleep(15 * time.Second)
		if a.NumMembers() != 1 || join(create(t, &network, "b"), a) != nil || a.NumMembers() != 2 || stranger.NumMembers() != 1 {
			t.Error(a.Members(), stranger.Members())
		}
	})
}

func TestStrangersAreAnsweredAndHelped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network MockNetwork
		a, b, stranger := create(t, &network, "a"), create(t, &network, "b").LocalNode(), network.NewTransport("c")
		for want, m := range map[string]mlwire.Message{
			`ack Payload="" SeqNo=1`: {Kind: mlwire.Ping, SeqNo: 1},
			`ack Payload="" SeqNo=2`: {Kind: mlwire.IndirectPing, SeqNo: 2, Member: mlwire.Member{Name: "b", Addr: b.Addr, Port: b.Port}},
			`nack SeqNo=3`:           {Kind: mlwire.IndirectPing, SeqNo: 3, Member: mlwire.Member{Name: "x", Addr: b.Addr, Port: b.Port}, WantsNack: true},
		} {
			stranger.WriteTo(m.Append(nil), a.LocalNode().Address())
			if got, _ := new(mlwire.Layers).ParseDatagram(nil, (<-stranger.PacketCh()).Buf); got[0].String() != want {
				t.Error(&got[0], want)
			}
		}
	})
}

func TestAnyTimesAndCountsMakeAValidCore(t *testing.T) {
	for _, n := range []int{-1, 0, 1, 1000, 1 << 30} {
		for _, d := range []time.Duration{-1, 0, 1, time.Second, 1 << 60} {
			c := Config{ProbeInterval: d, ProbeTimeout: time.Duration(n), GossipInterval: d, GossipNodes: n, IndirectChecks: n, SuspicionMult: n, RetransmitMult: n, UDPBufferSize: n}
			if err := c.protocol().Validate(); err != nil {
				t.Error(n, d, err)
			}
		}
	}
}

func TestSlowDelegateGetsTheNetChange(t *testing.T) {
	events := make(chan NodeEvent)
	n := notifier{config: &Config{Events: &ChannelEventDelegate{events}}, local: newLocalNode(&Node{}), active: map[string]*Node{}}
	for i := range 3 * maxEvents {
		n.event(NodeEventType(i%2), &Node{Name: "flaps"})
	}
	n.event(NodeJoin, &Node{Name: "stays"})
	for range maxEvents {
		<-events
	}
	if e := <-events; e.Node.Name != "stays" {
		t.Error(e)
	}
}

func TestLabelsAreAddedAndRemoved(t *testing.T) {
	for _, label := range []string{"", "blue"} {
		packet, _ := AddLabelHeaderToPacket([]byte("rest"), label)
		if rest, got, err := RemoveLabelHeaderFromPacket(packet); got != label || string(rest) != "rest" {
			t.Error(rest, got, err)
		}
		ours, theirs := net.Pipe()
		go func() { AddLabelHeaderToStream(theirs, label); io.WriteString(theirs, "rest"); theirs.Close() }()
		conn, got, _ := RemoveLabelHeaderFromStream(ours)
		if rest, err := io.ReadAll(conn); got != label || string(rest) != "rest" {
			t.Error(rest, got, err)
		}
	}
	if _, err := AddLabelHeaderToPacket(nil, strings.Repeat("x", 256)); err == nil {
		t.Error("a long label is cut")
	}
}
