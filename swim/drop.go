package swim

import "fmt"

// A Drop is a reason for ignoring something that arrived. It is a counter of [Stats]
// and an error of [Core.HandleData]. It is not wrapped, so that ignoring a packet
// allocates nothing.
type Drop uint8

// The reasons. [Core.HandleData] says how much of the packet was used nevertheless.
const (
	DropMalformed    Drop = iota // the bytes are not a packet
	DropTooBig                   // larger than Config.MaxReceive
	DropEcho                     // from our own address, or an Announce to it
	DropMisaddressed             // for somebody else, or for an earlier life of ours
	DropSelfRelay                // a relayed probe that names ourselves as its other end
	DropDownSender               // its sender is down, left, or its address belongs to a later or tied identity
	DropFull                     // Config.MaxMembers is reached; for an unknown suspect, MaxTombstones
	DropNewRate                  // too many new members within a second
	DropStaleAck                 // an ack or nack for a probe that is over, or not from a member that we asked
	DropUnasked                  // a feed or diff that we did not request
	DropNoRelay                  // an ack for a relay that is not pending
	DropRelayRefused             // a ping-req from or for a member that we do not relay for
	DropRelayFull                // too many relays in flight
	DropRateLimited              // answered that address a moment ago
	DropTooLarge                 // the packet to send does not fit into the room that it may take
	DropStaleUndead              // a turn-undead for an earlier incarnation of ours
	DropDefunct                  // we left or are down, and answer nothing; turn-undead while we leave
	DropNoHandler                // a payload, and no BroadcastHandler
	DropStaleTimer               // a timer event that was replaced, or never submitted
	DropOldRecord                // a record that we knew, or knew better
	DropOldIdentity              // a record of an identity that lost its address; a packet for a later life of ours
	DropUnordered                // two identities of one address that do not supersede each other properly
	DropJump                     // an identity that is not credible, or a record about us implausibly far above our incarnation or metadata
	DropUnknownField             // an optional field that we do not know
	DropWrongAddress             // An announce names another address than ours, so its sender cannot join.
	numDrops
)

var dropNames = [numDrops]string{
	"malformed", "too-big", "echo", "misaddressed", "self-relay", "down-sender", "full", "new-rate",
	"stale-ack", "unasked", "no-relay", "relay-refused", "relay-full", "rate-limited", "too-large",
	"stale-undead", "defunct", "no-handler", "stale-timer", "old-record", "old-identity", "unordered",
	"jump", "unknown-field", "wrong-address",
}

// NumDrops is the number of reasons.
const NumDrops = int(numDrops)

// String returns the reason in lower case, as metrics name it.
func (d Drop) String() string {
	if d < numDrops {
		return dropNames[d]
	}
	return fmt.Sprintf("Drop(%d)", uint8(d))
}

// Error makes a Drop an error.
func (d Drop) Error() string { return "swim: dropped: " + d.String() }
