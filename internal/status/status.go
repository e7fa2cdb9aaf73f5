// Package status describes how much a node knows of its cluster. The node's loop publishes a
// [Status], and everything that answers a user reads it. docs/reference/readiness.md has the table.
//
// A reader denies that something exists only if its part is [Complete]. It may wait while the part
// is [Pending].
package status

// A Status says what a node knows at one moment. It is a plain value, and can be compared.
type Status struct {
	// Unready says why the node is not ready, or is nil. A node that is cut off is not ready,
	// although all its parts are complete.
	Unready error

	Members Part
	// Services is the part for the calls of the node's own program. Unlike Members, it outlasts a
	// leave, because the program may have calls to finish.
	Services Part
	Maps     Part
}

// A Part says how far one kind of knowledge can be trusted.
type Part struct {
	Extent Extent
	Reason Reason
	Why    error // Why explains the reason to a user. It is nil only if the part is complete.
}

// An Extent says how much of a part the node has.
type Extent uint8

// The extents, from the least to the most.
const (
	Absent   Extent = iota // The node has nothing that it may show.
	Partial                // It may show what it has, and expects no more soon.
	Pending                // It may show what it has, and will know the rest soon.
	Complete               // What it lacks does not exist.
)

// A Reason says why a part is not complete.
type Reason uint8

// These reasons end by themselves, unless the network fails.
const (
	None Reason = iota

	CopyingMaps  // A member has answered, and its maps have not arrived yet.
	AwaitingList // The node has the maps, and waits for the member list.
	AwaitingTags // It has that list too, and waits for the names and tags.
	Returning    // It was away, and finds out which of its members still exist.
	Unreached    // No member has reached its advertised address yet.
	MayBeFirst   // It has no seeds, and waits for a call from a cluster that it may have had.
	AwaitingCall // Its seeds are not running, and it waits for a call from any other member.
	CatchingUp   // It had started a cluster, and copies another one that has turned up.
)

// These reasons last until a member turns up, or somebody acts.
const (
	Searching        = CatchingUp + 1 + iota // No member has answered yet.
	FoundNobody                              // The seeds have had their time, but may hide a cluster.
	SeedsAreSilent                           // The node has started a cluster all the same.
	MembersAreSilent                         // It has no seeds, and its saved members have not answered.
	SourceIsDown                             // A member that may know more went down before it was copied.
	Left                                     // The node is no longer an active member.
	Closed
)

// IsPassing reports whether a reason ends by itself.
func (r Reason) IsPassing() bool { return r > None && r < Searching }

// IsComplete reports whether the node may deny what the part lacks.
func (p Part) IsComplete() bool { return p.Extent == Complete }

// HasNotFoundCluster reports whether the node serves what it has by itself, as opposed to what a
// member has told it.
func (p Part) HasNotFoundCluster() bool {
	return (p.Extent == Partial || p.Extent == Pending) && p.Reason != CopyingMaps
}

// IsCutOff reports whether the node knows its cluster, but cannot talk to it.
func (s Status) IsCutOff() bool { return s.Members.IsComplete() && s.Unready != nil }

// LacksMaps reports whether the node has yet to copy the maps of its cluster.
func (s Status) LacksMaps() bool { return s.Maps.Reason == Searching || s.Maps.Reason == CopyingMaps }

// Stopped returns the status of a node that is not running, and so vouches for nothing.
func Stopped(why error) Status {
	part := Part{Extent: Absent, Reason: Closed, Why: why}
	return Status{Unready: why, Members: part, Services: part, Maps: part}
}
