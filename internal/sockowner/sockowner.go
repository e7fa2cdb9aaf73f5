// Package sockowner asks the kernel which user owns a socket of this machine. Only Linux answers.
package sockowner

import "errors"

// ErrNoSocket means that no process has such a socket.
var ErrNoSocket = errors.New("no such socket")

// A UID is the number of a user.
type UID uint32
