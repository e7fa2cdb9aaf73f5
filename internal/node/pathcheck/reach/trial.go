// Package reach finds out whether a member and its peers can reach each other, by datagram and by
// stream, in both directions. The member contacts a few peers, called witnesses, and asks each to
// contact it in return. A path is broken if it fails with every witness that is known to be alive,
// several times in a row.
//
// This package only schedules the tests and interprets their results. The caller does the network
// I/O.
package reach

import (
	"net/netip"

	"github.com/selkie-go/selkie/swim"
)

// A Witness is a peer against which connectivity is tested.
type Witness struct {
	ID swim.ID
	// Seed is another address at which the witness has answered, if any. It is used if the
	// advertised address fails.
	Seed netip.AddrPort
	// HasFailed says that a path to the witness failed last time. The witness is told, because the
	// fault may be its own.
	HasFailed bool
	// LastSeen is when the witness last answered as a seed, prompted a check, or was alive in a
	// trial. It limits for how long a witness is asked of which the core has no record.
	LastSeen swim.Instant
}

// An Outcome is the result of trying one path. Its numeric values are part of the wire format.
type Outcome uint8

// The outcomes.
const (
	Untried    Outcome = iota
	Works              // The member at the address has answered.
	Silent             // Nothing came back.
	Refused            // The machine or a firewall refused the connection.
	Unanswered         // The connection was accepted, but no member answered.
	Misled             // Another member answered.
	numOutcomes
)

// Fails reports whether a path was tested and failed.
func (o Outcome) Fails() bool { return o > Works }

// String says how a stream ended.
func (o Outcome) String() string {
	return [numOutcomes]string{"not tried", "answered", "timed out", "refused", "accepted, but not answered", "answered by another member"}[o]
}

// A Path is a combination of transport and direction between this node and a witness.
type Path uint8

// The paths.
const (
	Echo        Path = iota // We send a datagram, and the witness answers to our advertised address.
	Dial                    // We open a stream to the witness.
	DatagramsIn             // The witness sends us an unsolicited datagram from another port.
	DialIn                  // The witness opens a stream to us.
	numPaths
)

// A Trial holds the results of testing all paths with one witness.
type Trial struct {
	Witness
	Outcomes [numPaths]Outcome
	// HasAnswered says that the witness answered, at its own address or at the seed.
	HasAnswered bool
	// Seen is our source address as the witness saw it, if we asked over a stream.
	Seen netip.Addr

	isHeard bool // The witness has sent us a packet since the end of a round in which it was silent.
}

// isAlive reports whether the witness is known to run, so that its death cannot explain a failure.
func (t *Trial) isAlive() bool { return t.HasAnswered || t.isHeard }

// IsAstray reports whether the witness has answered at the seed, and not at the address that it
// advertises.
func (t *Trial) IsAstray() bool {
	return t.HasAnswered && t.Outcomes[Echo].Fails() && t.Outcomes[Dial].Fails()
}

// isComplete reports whether the witness has answered, and has tested the return paths.
func (t *Trial) isComplete() bool {
	return t.HasAnswered && t.Outcomes[DatagramsIn] != Untried
}
