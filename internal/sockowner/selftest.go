package sockowner

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"
)

// selfTestTimeout is ample for a connection that stays in the machine.
const selfTestTimeout = 5 * time.Second

// selfTest opens a listener and a connection at a loopback address, and fails unless the table shows
// both as they are. The layout of a table can change with a release of the system, and a node that
// misread it would refuse the members of its own user.
func (t *tables) selfTest(loopback netip.Addr) error {
	if err := t.udp.recent().err; err != nil { // No socket is opened on a system without tables.
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), selfTestTimeout)
	defer cancel()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", netip.AddrPortFrom(loopback, 0).String())
	if err != nil {
		return err
	}
	defer listener.Close()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", listener.Addr().String())
	if err != nil {
		return err
	}
	defer conn.Close()

	server := listener.Addr().(*net.TCPAddr).AddrPort()
	caller := conn.LocalAddr().(*net.TCPAddr).AddrPort()
	table := t.tcp.fresh()
	return errors.Join(
		t.checkOurs("listener", table, listenerAt(server)),
		t.checkOurs("connection", table, connectionAt(caller, server)),
	)
}

// checkOurs fails unless a search finds a socket of our user.
func (t *tables) checkOurs(what string, table snapshot, wanted search) error {
	owner, err := t.find(table, wanted)
	if err != nil {
		return fmt.Errorf("looking up a %s of this process: %w", what, err)
	}
	if owner != t.self {
		return fmt.Errorf("a %s of this process is shown as that of user %d", what, owner)
	}
	return nil
}
