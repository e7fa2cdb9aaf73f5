package tcp

import (
	"net"
	"syscall"
	"time"
)

// userTimeout is TCP_USER_TIMEOUT, which package syscall lacks.
const userTimeout = 0x12

// limitUnacknowledged has the system end a connection whose data is not acknowledged in time, and
// reports whether it will. It would repeat the data ever more rarely, and the end of a partition
// would go unnoticed.
func limitUnacknowledged(socket *net.TCPConn, limit time.Duration) (ok bool) {
	if socket == nil {
		return false
	}
	raw, err := socket.SyscallConn()
	return err == nil && raw.Control(func(fd uintptr) {
		ok = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, userTimeout, int(limit.Milliseconds())) == nil
	}) == nil && ok
}
