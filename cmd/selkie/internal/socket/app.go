package socket

import (
	"context"
	"net"
	"os"
	"path/filepath"

	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
)

// This file has the app socket, at which the system's service gives the app role to a group.

// appDir is the directory of the app socket. Only root can make it, so no other user can pose as
// the agent while that is stopped. The supplied unit gives it to the agent's user, and sets the
// setgid bit, so that the socket gets the directory's group.
func (m machine) appDir() string { return filepath.Join(m.run, "selkie-app") }

// AppDir returns the directory for the app socket of the system's service, or "" if there is none.
func AppDir() string {
	if dir := thisMachine().appDir(); safefile.Exists(dir) {
		return dir
	}
	return ""
}

// ListenForGroup opens a Unix socket for the group of its directory. The directory must belong to
// this user, and nobody else may write to it.
func (e Endpoint) ListenForGroup(ctx context.Context) (net.Listener, error) {
	if err := belongs(filepath.Dir(e.Addr), os.Geteuid()); err != nil {
		return nil, err
	}
	l, err := e.Listen(ctx)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(e.Addr, 0o660); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// appSockets returns the app sockets with a name that this user can use, and whether the user has
// access to their directory. Root and the agent's own user get neither, because their commands
// expect every role.
func (m machine) appSockets(name string) (agents []Endpoint, hasAccess bool) {
	info, err := os.Lstat(m.appDir())
	if err != nil || m.user == 0 || m.user == safefile.Owner(info) {
		return nil, false
	}
	// This fails for users outside the group.
	agents, err = answering(m.appDir(), safefile.Owner(info), name)
	return agents, err == nil
}
