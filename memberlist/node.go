package memberlist

import (
	"bytes"
	"fmt"
	"math"
	"net"
	"strconv"
	"time"

	"github.com/selkie-go/selkie/mlwire"
)

// A NodeStateType is the state of a member.
type NodeStateType int

// The states.
const (
	StateAlive NodeStateType = iota
	StateSuspect
	StateDead
	StateLeft
)

// A Node describes a member. Another member keeps its node while its fields are unchanged, and gets a new one
// otherwise: this package never writes to such a node. The node of this member is described at
// [Memberlist.LocalNode].
type Node struct {
	Name string
	Addr net.IP
	Port uint16
	Meta []byte // from [Delegate.NodeMeta]
	// State stays StateAlive in Members and in events, also in NotifyLeave, as with hashicorp/memberlist. The
	// lists that a [MergeDelegate] and a [NodeSelectionDelegate] get have other states too.
	State            NodeStateType
	PMin, PMax, PCur uint8 // the lowest, highest and current version of the protocol
	DMin, DMax, DCur uint8 // and of the delegate
}

// Address returns "host:port".
func (n *Node) Address() string { return hostPort(n.Addr, n.Port) }

// FullAddress returns the address with the name.
func (n *Node) FullAddress() Address { return Address{Addr: n.Address(), Name: n.Name} }

// String returns the name.
func (n *Node) String() string { return n.Name }

// A NodeState describes a member to a [NodeSelectionDelegate].
type NodeState struct {
	Node
	Incarnation uint32
	State       NodeStateType // unlike that of Node, it can be StateSuspect
	StateChange time.Time     // when the member last joined, was suspected, refuted that, died or left
}

// DeadOrLeft reports whether the member is gone.
func (n *NodeState) DeadOrLeft() bool { return n.State == StateDead || n.State == StateLeft }

func hostPort(ip net.IP, port uint16) string {
	return net.JoinHostPort(ip.String(), strconv.Itoa(int(port)))
}

func isIP(b []byte) bool { return len(b) == net.IPv4len || len(b) == net.IPv6len }

func cloneMember(m *mlwire.Member) mlwire.Member {
	clone := *m
	clone.Addr, clone.Meta, clone.Vsn = bytes.Clone(m.Addr), bytes.Clone(m.Meta), bytes.Clone(m.Vsn)
	return clone
}

func checkMeta(meta []byte) error {
	if len(meta) > MetaMaxSize {
		return fmt.Errorf("node meta data has %d bytes, at most %d", len(meta), MetaMaxSize)
	}
	return nil
}

// numVersions is the length of a complete Vsn.
const numVersions = 6

// nodeOf returns a node that shares no memory with the message.
func nodeOf(m *mlwire.Member) *Node {
	n := &Node{Name: m.Name, Addr: bytes.Clone(m.Addr), Port: m.Port, Meta: bytes.Clone(m.Meta), State: NodeStateType(m.State)}
	if v := m.Vsn; len(v) >= numVersions {
		n.PMin, n.PMax, n.PCur, n.DMin, n.DMax, n.DCur = v[0], v[1], v[2], v[3], v[4], v[5]
	}
	return n
}

// verifyVersions returns an error unless all alive members understand the version of
// each member. A single member that does not fit stops every push/pull between
// originals, so it must not get in.
func verifyVersions(members []mlwire.Member) error {
	for i, what := range []string{"protocol", "delegate protocol"} {
		least, most := uint8(0), uint8(math.MaxUint8)
		for _, m := range members {
			if NodeStateType(m.State) == StateAlive && len(m.Vsn) >= numVersions-1 {
				least, most = max(least, m.Vsn[3*i]), min(most, m.Vsn[3*i+1])
			}
		}
		for _, m := range members {
			speaks := uint8(0)
			if len(m.Vsn) >= numVersions {
				speaks = m.Vsn[3*i+2]
			}
			if speaks < least || speaks > most {
				return fmt.Errorf("node %q is incompatible: it speaks %s version %d, and all understand %d to %d", m.Name, what, speaks, least, most)
			}
		}
	}
	return nil
}
