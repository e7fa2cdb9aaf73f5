package socket

import (
	"errors"
	"net"
	"os"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
)

// PeerUser returns the user of the process at the other end of a unix socket. If the system does not
// support that, it returns the owner of the socket file.
func PeerUser(conn *net.UnixConn) (uid int, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	if controlled := raw.Control(func(fd uintptr) { uid, err = peerOf(int(fd)) }); controlled != nil {
		return 0, controlled
	}
	if !errors.Is(err, errors.ErrUnsupported) {
		return uid, err
	}
	info, err := os.Lstat(conn.RemoteAddr().String())
	if err != nil {
		return 0, err
	}
	return safefile.Owner(info), nil
}
