package differ

import (
	"io"
	"net"
	"time"

	theirs "github.com/hashicorp/memberlist"
	ours "github.com/selkie-go/selkie/memberlist"
)

// A library is a member of either kind, with its queue of broadcasts.
type library struct {
	api
	send, sendReliable func(to *process, message []byte) error
	broadcast          func(message string)
}

type api interface {
	Join([]string) (int, error)
	Leave(time.Duration) error
	UpdateNode(time.Duration) error
	Shutdown() error
}

func createOurs(p *process) (library, error) {
	c := ours.DefaultLANConfig()
	c.EnableCompression = false // it takes most of the time, so few plans have it
	configure(c, p.plan.settings)
	queue := &ours.TransmitLimitedQueue{RetransmitMult: max(c.RetransmitMult, 1), NumNodes: func() int { return p.plan.members }}
	d := delegate[*ours.Node]{p, queue.GetBroadcasts, func(n *ours.Node) (string, []byte) { return n.Name, n.Meta }}
	c.Name, c.LogOutput, c.Delegate, c.Events, c.Ping, c.Merge, c.Alive = p.name, io.Discard, d, d, d, d, d
	if !p.plan.isSlow(notifyAlive) {
		c.Alive = nil
	}
	c.Transport = newTransport(p, func(b []byte, from net.Addr) *ours.Packet {
		return &ours.Packet{Buf: b, From: from, Timestamp: time.Now()}
	})
	list, err := ours.Create(c)
	node := func(p *process) *ours.Node {
		return &ours.Node{Name: p.name, Addr: p.addr.IP, Port: uint16(p.addr.Port)}
	}
	return library{
		list,
		func(to *process, b []byte) error { return list.SendBestEffort(node(to), b) },
		func(to *process, b []byte) error { return list.SendReliable(node(to), b) },
		func(s string) { queue.QueueBroadcast(text[ours.Broadcast](s)) },
	}, err
}

func createTheirs(p *process) (library, error) {
	c := theirs.DefaultLANConfig()
	c.EnableCompression = false
	configure(c, p.plan.settings)
	queue := &theirs.TransmitLimitedQueue{RetransmitMult: max(c.RetransmitMult, 1), NumNodes: func() int { return p.plan.members }}
	d := delegate[*theirs.Node]{p, queue.GetBroadcasts, func(n *theirs.Node) (string, []byte) { return n.Name, n.Meta }}
	c.Name, c.LogOutput, c.Delegate, c.Events, c.Ping, c.Merge, c.Alive = p.name, io.Discard, d, d, d, d, d
	if !p.plan.isSlow(notifyAlive) {
		c.Alive = nil
	}
	c.Transport = newTransport(p, func(b []byte, from net.Addr) *theirs.Packet {
		return &theirs.Packet{Buf: b, From: from, Timestamp: time.Now()}
	})
	list, err := theirs.Create(c)
	node := func(p *process) *theirs.Node {
		return &theirs.Node{Name: p.name, Addr: p.addr.IP, Port: uint16(p.addr.Port)}
	}
	return library{
		list,
		func(to *process, b []byte) error { return list.SendBestEffort(node(to), b) },
		func(to *process, b []byte) error { return list.SendReliable(node(to), b) },
		func(s string) { queue.QueueBroadcast(text[theirs.Broadcast](s)) },
	}, err
}

// A text is a broadcast of either library.
type text[B any] string

func (text[B]) Invalidates(B) bool { return false }
func (s text[B]) Message() []byte  { return []byte(s) }
func (text[B]) Finished()          {}
func (text[B]) UniqueBroadcast()   {}
