package liveness

import (
	"errors"

	"github.com/selkie-go/selkie/internal/node/link"
)

// This file tells the end of a process from the work of a firewall (rule 11.2).

// resetsAtExit is a bit in the first byte of a hold. It says that the sender's system resets the
// streams of a process that ends, instead of closing them.
const resetsAtExit = 1

// holdBody returns the body of the holds that a member sends on an operating system.
func holdBody(goos string) []byte {
	if goos == "windows" {
		return []byte{resetsAtExit}
	}
	return nil
}

// A peerSystem is what the other side of a held stream has said about its operating system.
type peerSystem struct{ resetsAtExit bool }

func peerSystemOf(holdBody []byte) peerSystem {
	return peerSystem{resetsAtExit: len(holdBody) > 0 && holdBody[0]&resetsAtExit != 0}
}

// hasClosed reports whether the error of a read is the one that the end of a process causes on this
// system. A firewall resets a stream or lets it time out, but does not close it.
func (p peerSystem) hasClosed(err error) bool {
	return errors.Is(err, link.ErrClosedByPeer) || p.resetsAtExit && link.IsReset(err)
}
