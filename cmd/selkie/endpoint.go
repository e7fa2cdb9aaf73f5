package main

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

// An endpoint is where an agent serves its admin API: a unix socket, or a TCP address.
type endpoint struct {
	network, addr string
}

// String returns the endpoint as --admin takes it.
func (e endpoint) String() string {
	if e.network == "unix" {
		return "unix://" + e.addr
	}
	return "http://" + e.addr
}

// parseEndpoint reads the value of --admin: unix:///path, /path,
// http://host:port, or the port (or address) of an agent on this machine. For the last, named returns
// the endpoint by the name of its socket.
func parseEndpoint(s string, named func(socket string) (endpoint, error)) (endpoint, error) {
	if at, err := netip.ParseAddrPort(s); err == nil {
		return named(socketName(at.Port()))
	}
	if port, err := strconv.ParseUint(strings.TrimPrefix(s, ":"), 10, 16); err == nil && port != 0 {
		return named(socketName(uint16(port)))
	}
	if filepath.IsAbs(s) {
		return endpoint{"unix", s}, nil
	}
	u, err := url.Parse(s)
	switch {
	case err != nil:
	case u.Scheme == "unix" && u.Host == "" && filepath.IsAbs(u.Path):
		return endpoint{"unix", u.Path}, nil
	case u.Scheme == "http" && u.Port() != "" && (u.Path == "" || u.Path == "/"):
		return endpoint{"tcp", u.Host}, nil
	}
	return endpoint{}, exit.Errorf(exit.Usage, "%q names no agent: --admin and SELKIE_ADMIN take unix:///path, http://host:port or a port", s)
}

// socketName returns the file name of the socket of an agent that is bound to port.
func socketName(port uint16) string { return fmt.Sprintf("%d.sock", port) }

// ownSocket returns the endpoint for an agent that we start. name is the file name of its socket.
func ownSocket(name string) (endpoint, error) {
	dir, err := thisMachine().take()
	return endpoint{"unix", filepath.Join(dir, name)}, err
}

// isHostPort reports whether s is "host:port".
func isHostPort(s string) bool {
	host, service, err := net.SplitHostPort(s)
	if err != nil || host == "" {
		return false
	}
	port, err := strconv.ParseUint(service, 10, 16)
	return err == nil && port != 0
}

// probe returns the user whose agent listens at a unix socket.
func (e endpoint) probe() (user int, err error) {
	conn, err := net.DialTimeout(e.network, e.addr, time.Second)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return peerUser(conn.(*net.UnixConn))
}

// listen opens the endpoint. Only this user may use a socket. The socket file of a dead agent is
// replaced.
func (e endpoint) listen(ctx context.Context) (net.Listener, error) {
	var config net.ListenConfig
	if e.network != "unix" {
		return config.Listen(ctx, e.network, e.addr)
	}
	if most := len(syscall.RawSockaddrUnix{}.Path) - 1; len(e.addr) > most {
		return nil, exit.Errorf(exit.Usage, "%s has %d bytes, and the path of a socket at most %d: choose another --admin", e.addr, len(e.addr), most)
	}
	if err := e.clear(); err != nil {
		return nil, err
	}
	defer umask(umask(0o077)) // other users may not connect before Chmod
	l, err := config.Listen(ctx, e.network, e.addr)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(e.addr, 0o600); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// clear removes the socket file of a dead agent.
func (e endpoint) clear() error {
	info, err := os.Lstat(e.addr)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode()&os.ModeSocket == 0:
		return fmt.Errorf("%s exists and is not a socket", e.addr)
	}
	_, err = e.probe()
	busy, ok := errors.AsType[net.Error](err)
	if err == nil || errors.Is(err, os.ErrPermission) || ok && busy.Timeout() {
		return fmt.Errorf("another agent listens at %v: choose another --admin", e)
	}
	return os.Remove(e.addr)
}
