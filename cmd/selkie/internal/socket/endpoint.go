// Package socket opens the admin endpoint of an agent, and finds those of the agents on this machine.
package socket

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
)

// TokenVariable is the variable with the token that clients need over HTTP.
const TokenVariable = "SELKIE_ADMIN_TOKEN"

// An Endpoint is where an agent serves its admin API: a unix socket, or a TCP address.
type Endpoint struct {
	Network, Addr string
}

// String returns the endpoint as --admin takes it.
func (e Endpoint) String() string {
	if e.Network == "unix" {
		return "unix://" + e.Addr
	}
	return "http://" + e.Addr
}

// Parse reads the value of --admin: unix:///path, /path,
// http://host:port, or the port (or address) of an agent on this machine. For the last, named returns
// the endpoint by the name of its socket.
func Parse(s string, named func(name string) (Endpoint, error)) (Endpoint, error) {
	if at, err := netip.ParseAddrPort(s); err == nil {
		return named(Name(at.Port()))
	}
	if port, err := strconv.ParseUint(strings.TrimPrefix(s, ":"), 10, 16); err == nil && port != 0 {
		return named(Name(uint16(port)))
	}
	if filepath.IsAbs(s) {
		return Endpoint{Network: "unix", Addr: s}, nil
	}
	u, err := url.Parse(s)
	switch {
	case err != nil:
	case u.Scheme == "unix" && u.Host == "" && filepath.IsAbs(u.Path):
		return Endpoint{Network: "unix", Addr: u.Path}, nil
	case u.Scheme == "http" && u.Port() != "" && (u.Path == "" || u.Path == "/"):
		return Endpoint{Network: "tcp", Addr: u.Host}, nil
	}
	return Endpoint{}, exit.Errorf(exit.Usage, "%q names no agent: --admin and SELKIE_ADMIN take unix:///path, http://host:port or a port", s)
}

// Name returns the file name of the socket of an agent that is bound to port.
func Name(port uint16) string { return fmt.Sprintf("%d.sock", port) }

// Own returns the endpoint for an agent that we start. name is the file name of its socket.
func Own(name string) (Endpoint, error) {
	dir, err := thisMachine().take()
	return Endpoint{Network: "unix", Addr: filepath.Join(dir, name)}, err
}

// probe returns the user whose agent listens at a unix socket.
func (e Endpoint) probe() (user int, err error) {
	conn, err := net.DialTimeout(e.Network, e.Addr, time.Second)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return PeerUser(conn.(*net.UnixConn))
}

// Listen opens the endpoint. Only this user may use a socket. The socket file of a dead agent is
// replaced.
func (e Endpoint) Listen(ctx context.Context) (net.Listener, error) {
	var config net.ListenConfig
	if e.Network != "unix" {
		return config.Listen(ctx, e.Network, e.Addr)
	}
	if most := len(syscall.RawSockaddrUnix{}.Path) - 1; len(e.Addr) > most {
		return nil, exit.Errorf(exit.Usage, "%s has %d bytes, and the path of a socket at most %d: choose another --admin", e.Addr, len(e.Addr), most)
	}
	if err := e.clear(); err != nil {
		return nil, err
	}
	defer umask(umask(0o077)) // other users may not connect before Chmod
	l, err := config.Listen(ctx, e.Network, e.Addr)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(e.Addr, 0o600); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// clear removes the socket file of a dead agent.
func (e Endpoint) clear() error {
	info, err := os.Lstat(e.Addr)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode()&os.ModeSocket == 0:
		return fmt.Errorf("%s exists and is not a socket", e.Addr)
	}
	_, err = e.probe()
	busy, ok := errors.AsType[net.Error](err)
	if err == nil || errors.Is(err, os.ErrPermission) || ok && busy.Timeout() {
		return fmt.Errorf("another agent listens at %v: choose another --admin", e)
	}
	return os.Remove(e.Addr)
}
