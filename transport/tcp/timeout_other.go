//go:build !linux

package tcp

import (
	"net"
	"time"
)

// limitUnacknowledged reports that the system does not end a connection whose data is not
// acknowledged.
func limitUnacknowledged(*net.TCPConn, time.Duration) bool { return false }

// isUnanswered reports false, so a stalled connection stays until its ping times out.
func isUnanswered(*net.TCPConn) bool { return false }
