package udp

import (
	"errors"
	"syscall"
)

// An ErrorKind is the meaning of an error of the socket. Each error concerns one datagram, or is
// temporary.
type ErrorKind uint8

// The kinds.
const (
	ErrorRefused     ErrorKind = iota // no process listens there
	ErrorTooBig                       // too long for the path, the system or the reader's buffer
	ErrorNoBuffers                    // the system is out of memory for packets
	ErrorForbidden                    // a firewall, or its connection table, stopped it
	ErrorAgain                        // interrupted, or no room in the send buffer
	ErrorUnreachable                  // no route to the network or host
	ErrorOther                        // everything else
	numErrorKinds
)

// NumErrorKinds is the number of kinds.
const NumErrorKinds = int(numErrorKinds)

var errorNames = [NumErrorKinds]string{"refused", "too-big", "no-buffers", "forbidden", "again", "unreachable", "other"}

// String returns the kind in lower case, as metrics name it.
func (k ErrorKind) String() string {
	if k < numErrorKinds {
		return errorNames[k]
	}
	return "unknown"
}

// kindOf returns the kind of an error.
func kindOf(err error) ErrorKind {
	errno, _ := errors.AsType[syscall.Errno](err) // 0 has no kind
	if kind, ok := errnoKinds[errno]; ok {
		return kind
	}
	return ErrorOther
}
