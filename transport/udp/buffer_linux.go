package udp

import (
	"syscall"
	"unsafe"
)

// sendBuffer returns a function that tells how many bytes of the send buffer are in use, and its
// size. Both include the memory that the system needs for a datagram besides its payload. They are
// 0 if the system does not tell. One goroutine at a time calls the function, which allocates
// nothing.
func sendBuffer(raw syscall.RawConn) func() (used, size int) {
	var used, size int
	ask := func(fd uintptr) {
		var queued int32
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, fd, syscall.TIOCOUTQ, uintptr(unsafe.Pointer(&queued))); errno != 0 {
			return
		}
		if granted, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF); err == nil {
			used = int(queued)
			size = granted
		}
	}
	return func() (int, int) {
		used = 0
		size = 0
		_ = raw.Control(ask) // fails only if the socket is closed
		return used, size
	}
}
