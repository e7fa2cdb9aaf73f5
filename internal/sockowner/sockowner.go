// Package sockowner asks the kernel which user owns a socket of this machine.
//
// Linux answers a question about one socket. On macOS, FreeBSD and Windows, the answer is looked up
// in a copy of the kernel's table. Other systems do not answer.
package sockowner

import "errors"

// ErrNoSocket means that no process has such a socket.
var ErrNoSocket = errors.New("no such socket")

// A UID is the number of a user. On Windows, it only tells the user of this process from all others.
type UID uint32
