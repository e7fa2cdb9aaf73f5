package pace

import "github.com/selkie-go/selkie/swim"

// A Class is the priority of a flight. A flight waits only for those of its own class and of the
// classes before it.
type Class uint8

// The classes, the most urgent first.
const (
	// Exchange is for repairs, handovers and other calls to a single member.
	Exchange Class = iota
	// Bulk is for map writes and broadcasts, which go to all members.
	Bulk
	// bulkToSlow takes the place of Bulk for a member whose latest flight was late, so that it does
	// not hold up the others.
	bulkToSlow
	// BulkRepeat is for repeated map writes and broadcasts, so that dead members do not hold up the
	// others.
	BulkRepeat
	numClasses
)

// A Transmission describes what is about to be sent.
type Transmission struct {
	To       swim.ID
	Class    Class
	Bytes    int
	IsStream bool
	// IsRepeat says that an earlier copy was not answered, so a late answer says nothing new about
	// the link.
	IsRepeat bool
	// IsUrgent puts the transmission ahead of the others that wait in its class.
	IsUrgent bool
}

// load is the share of the budget that a set of flights occupies.
type load struct{ bytes, streams int }

func (l load) plus(o load) load  { return load{l.bytes + o.bytes, l.streams + o.streams} }
func (l load) minus(o load) load { return load{l.bytes - o.bytes, l.streams - o.streams} }

const (
	// A datagram and a stream cost these bytes beside their payload, for headers and for the
	// handshake.
	datagramCost, streamCost = 128, 1 << 10
	// maxStreams is half of the connections that a member accepts.
	maxStreams = 128
)

func (t Transmission) load() load {
	if t.IsStream {
		return load{t.Bytes + streamCost, 1}
	}
	return load{t.Bytes + datagramCost, 0}
}
