package stream

import (
	"context"
	"syscall"
)

// A dialWatch finds out why a dial was refused. Linux reports both a reset and an ICMP "port
// unreachable" as ECONNREFUSED, but only the latter leaves a message at the socket. Package net
// closes that, so the watch keeps a copy.
type dialWatch struct{ copies []int }

// prepare asks for the messages. The dial works without them.
func (w *dialWatch) prepare(_ context.Context, network, _ string, raw syscall.RawConn) error {
	return raw.Control(func(fd uintptr) {
		if setReports(int(fd), network, 1) != nil {
			return
		}
		if second, _, errno := syscall.Syscall(syscall.SYS_FCNTL, fd, syscall.F_DUPFD_CLOEXEC, 0); errno == 0 {
			w.copies = append(w.copies, int(second))
		}
	})
}

func setReports(fd int, network string, on int) error {
	if network == "tcp6" {
		return syscall.SetsockoptInt(fd, syscall.IPPROTO_IPV6, syscall.IPV6_RECVERR, on)
	}
	return syscall.SetsockoptInt(fd, syscall.IPPROTO_IP, syscall.IP_RECVERR, on)
}

// end reports whether a refusal, if there was one, has come by ICMP. It turns the messages off
// again: each would break an open connection.
func (w *dialWatch) end(network string) (gotICMP bool) {
	for _, fd := range w.copies {
		_, _, _, _, err := syscall.Recvmsg(fd, nil, nil, syscall.MSG_ERRQUEUE|syscall.MSG_DONTWAIT)
		_, unconnected := syscall.Getpeername(fd) // if the last packet of the handshake is rejected, there is no message
		gotICMP = err == nil || unconnected == nil
		_ = setReports(fd, network, 0) // it was possible before
		_ = syscall.Close(fd)
	}
	return gotICMP
}
