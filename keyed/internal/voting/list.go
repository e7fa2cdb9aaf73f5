package voting

import (
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/keyed/internal/plan"
)

// A List is what the member list says about a table.
type List struct {
	// Hosts has the members that announce the table with our shape, and the other hosts of the
	// coordinator's base.
	Hosts map[plan.Process]Listed
	// Strangers has the members that announce it with another shape.
	Strangers []Listed

	// These fields are needed only while the coordinator has no base (rule T1).
	KnowsCluster bool
	Running      []selkie.ID // These are all members that run, whether or not they are hosts.
	HasWitness   bool        // A client announces that there has been a table.
}

// A Listed is what the member list says about one host.
type Listed struct {
	Standing Standing
	// IsRefusing says that connections to the host are refused. It has probably crashed, but a proxy
	// or a firewall can make a running host look the same.
	IsRefusing bool

	// IsAnnounced says that the member announces the table. The other fields are set only then.
	IsAnnounced bool
	Name, Zone  string
	IsLeaving   bool
	IsDrained   bool
	// IsRetired says that the host is silent, and that a majority has gone on without its vote.
	IsRetired bool
}

// A Standing is the state of a host in the member list.
type Standing uint8

// The standings. After the last three, a host never votes again.
const (
	Unknown  Standing = iota // Its address is not listed, or has a process that says nothing of the table.
	Active                   // It is alive or suspected.
	Down                     // It is declared down.
	Left                     // It has called Leave.
	Removed                  // An operator has given it up.
	Replaced                 // A later host runs at its address.
)

// IsRunning reports whether the host is worth asking.
func (l Listed) IsRunning() bool { return l.Standing == Active && !l.IsRefusing }

// HasEnded reports whether the host no longer counts towards any majority (rule T3).
func (l Listed) HasEnded() bool { return l.Standing >= Left }

// mayHaveTable reports whether the host may serve the table, or have a vote in it.
func (l Listed) mayHaveTable() bool { return l.IsAnnounced && !l.HasEnded() && !l.IsRetired }

// A Census counts the members that announce a table with any shape.
type Census struct {
	Running int
	Silent  int // These may still have a vote.
	Former  int // These have left, were removed, or are retired.
}

// Census counts the hosts and the strangers.
func (l *List) Census() (c Census) {
	count := func(host Listed) {
		switch {
		case !host.IsAnnounced:
		case host.IsRunning():
			c.Running++
		case host.mayHaveTable():
			c.Silent++
		default:
			c.Former++
		}
	}
	for _, host := range l.Hosts {
		count(host)
	}
	for _, host := range l.Strangers {
		count(host)
	}
	return c
}

// MayHideMajority reports whether the silent hosts could be serving a table on the other side of a
// partition (rule T1).
func (c Census) MayHideMajority() bool { return c.Silent > 0 && c.Silent >= c.Running }
