// Package socket opens the admin endpoint of an agent, and finds those of the agents on this
// machine.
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
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/localaddr"
)

// maxPath is the greatest length of the path of a unix socket, in bytes.
const maxPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// An Endpoint is where an agent serves its admin API: a unix socket, or a TCP address.
type Endpoint struct {
	Network, Addr string
	IsTLS         bool
}

// String returns the endpoint as --admin takes it. That of the zero endpoint is empty.
func (e Endpoint) String() string {
	if e == (Endpoint{}) {
		return ""
	}
	if e.Network == "unix" {
		return "unix://" + e.Addr
	}
	if e.IsTLS {
		return "https://" + e.Addr
	}
	return "http://" + e.Addr
}

// Parse reads the value of --admin: unix:///path, /path, http://host:port, https://host:port, or
// the port or address of an agent on this machine. For the last, named returns the endpoint by the
// name of its socket. A missing port is 80 after http://, 443 after https://, and otherwise 7946.
func Parse(s string, named func(name string) (Endpoint, error)) (Endpoint, error) {
	if s, _ = input.Unquote(input.Trim(s)); filepath.IsAbs(safefile.Expand(s)) {
		return Endpoint{Network: "unix", Addr: safefile.Expand(s)}, nil
	}
	// The path is taken literally. A URL could have neither a drive letter, nor characters such as
	// % and #.
	if path, ok := strings.CutPrefix(s, "unix://"); ok && filepath.IsAbs(path) {
		return Endpoint{Network: "unix", Addr: path}, nil
	}
	if port, ok := localPort(s); ok {
		return named(Name(port))
	}
	if at, ok := Address(s); ok && at.Port() != 0 {
		return Endpoint{}, exit.Errorf(exit.Usage, "%.80q names no agent: %v is not an address of this machine; run the command there, "+
			"or name that agent's HTTP endpoint with --admin http://host:port or https://host:port", s, at.Addr())
	}
	u, err := url.Parse(s)
	switch {
	case err != nil:
	case u.Scheme == "unix" && u.Host == "" && filepath.IsAbs(u.Path):
		return Endpoint{Network: "unix", Addr: u.Path}, nil
	case u.Scheme == "http" && (u.Path == "" || u.Path == "/"):
		if a, err := input.ParseAddress(u.Host, 80); err == nil {
			return Endpoint{Network: "tcp", Addr: a.String()}, nil
		}
	case u.Scheme == "https" && (u.Path == "" || u.Path == "/") && u.User == nil:
		if a, err := input.ParseAddress(u.Host, 443); err == nil {
			return Endpoint{Network: "tcp", Addr: a.String(), IsTLS: true}, nil
		}
	}
	return Endpoint{}, exit.Errorf(exit.Usage, "%.80q names no agent: --admin and SELKIE_ADMIN take unix:///path, http://host:port, https://host:port or a port", s)
}

// Address returns the IP address and the port in a value of --admin that consists of nothing else.
func Address(s string) (netip.AddrPort, bool) {
	s, _ = input.Unquote(input.Trim(s))
	a, err := input.ParseAddress(s, input.DefaultPort)
	at, isIP := a.Literal()
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port()), err == nil && isIP
}

// localPort returns the port of an agent on this machine, if s names one.
func localPort(s string) (uint16, bool) {
	if port, err := strconv.ParseUint(s, 10, 16); err == nil {
		return uint16(port), port != 0
	}
	a, err := input.ParseAddress(s, input.DefaultPort)
	at, isIP := a.Literal()
	isLocal := a.Host == "" || strings.EqualFold(a.Host, "localhost") || isIP && localaddr.This().Has(at.Addr().Unmap())
	return a.Port, err == nil && a.Port != 0 && isLocal
}

// Name returns the file name of the socket of an agent that is bound to port.
func Name(port uint16) string { return fmt.Sprintf("%d.sock", port) }

// Own returns the endpoint for an agent that we start. name is the file name of its socket. The
// error matches [ErrNoDirectory].
func Own(name string) (Endpoint, error) {
	dir, err := thisMachine().take(name)
	if err != nil {
		return Endpoint{}, err
	}
	return Endpoint{Network: "unix", Addr: filepath.Join(dir, name)}, nil
}

// IsServed reports whether a process listens at the endpoint, which must be a Unix socket.
func (e Endpoint) IsServed() bool {
	_, err := e.probe()
	return err == nil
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
// replaced, and so is a spare socket.
func (e Endpoint) Listen(ctx context.Context) (net.Listener, error) {
	if e.Network != "unix" {
		return new(net.ListenConfig).Listen(ctx, e.Network, e.Addr)
	}
	unlock := e.lock()
	defer unlock()
	e.takeOverSpare()
	return e.listenUnix(ctx)
}

func (e Endpoint) listenUnix(ctx context.Context) (net.Listener, error) {
	if err := e.Check(); err != nil {
		return nil, err
	}
	if err := e.clear(); err != nil {
		return nil, err
	}
	defer umask(umask(0o077)) // other users may not connect before Chmod
	l, err := new(net.ListenConfig).Listen(ctx, e.Network, e.Addr)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(e.Addr, 0o600); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// Check returns an error if no socket can be at the path of the endpoint. It changes nothing, and
// does not mind an agent that listens there.
func (e Endpoint) Check() error {
	if e.Network != "unix" {
		return nil
	}
	if len(e.Addr) > maxPath {
		return exit.Errorf(exit.Usage, "%s has %d bytes, and the path of a socket at most %d: choose another --admin", e.Addr, len(e.Addr), maxPath)
	}
	info, err := os.Lstat(e.Addr)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err == nil && info.Mode()&os.ModeSocket == 0:
		return fmt.Errorf("%s exists and is not a socket", e.Addr)
	}
	return err
}

// clear removes the socket file of a dead agent.
func (e Endpoint) clear() error {
	_, err := os.Lstat(e.Addr)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	_, err = e.probe()
	busy, ok := errors.AsType[net.Error](err)
	if err == nil || errors.Is(err, os.ErrPermission) || ok && busy.Timeout() {
		return fmt.Errorf("another agent listens at %v: choose another --admin", e)
	}
	if err := os.Remove(e.Addr); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil // The agent has just ended, and has removed the file itself.
}
