package socket

import (
	"errors"
	"fmt"
	"net"
	"net/http"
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

// Caller returns the address of a request's client, or its user ID if it has used a Unix socket of
// [Serve].
func Caller(r *http.Request) string {
	c, ok := r.Context().Value(connectionKey{}).(*connection)
	if !ok {
		return r.RemoteAddr
	}
	unix, ok := c.Conn.(*net.UnixConn)
	if !ok {
		return r.RemoteAddr
	}
	uid, err := PeerUser(unix)
	if err != nil {
		return "socket"
	}
	return fmt.Sprint("uid:", uid)
}
