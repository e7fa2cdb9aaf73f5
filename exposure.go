package selkie

import (
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/selkie-go/selkie/internal/keyfile"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/sockowner"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/transport/udp"
)

// This file decides at the start who can get into a node's cluster.

// readKeyFile sets Keys from KeyFile.
func (c *Config) readKeyFile() error {
	if c.KeyFile == "" {
		return nil
	}
	if len(c.Keys) > 0 {
		return errors.New("selkie: set either Config.Keys or Config.KeyFile, but not both")
	}
	saved, err := os.ReadFile(c.KeyFile)
	if err != nil {
		return fmt.Errorf("selkie: Config.KeyFile: %w", err)
	}
	lines, err := keyfile.Parse(c.KeyFile, saved)
	if err != nil {
		return fmt.Errorf("selkie: Config.KeyFile: %w", err)
	}
	for _, line := range lines {
		if line.IsKey && line.Retired.IsZero() {
			c.Keys = append(c.Keys, line.Key)
		}
	}
	return nil
}

// hasUDPSocket reports whether a transport is a [udp.Conn], or embeds one.
func hasUDPSocket(transport Transport) bool {
	_, has := transport.(interface{ Stats() udp.Stats })
	return has
}

// isUnprotected reports whether a node has sockets of the system, and neither keys nor TLS. A
// transport in memory reaches nobody, and one of the program may have its own protection.
func (c *Config) isUnprotected(transport Transport) bool {
	hasTLS := connections{tcplink.Of(transport)}.status().Kind == tcplink.TLS
	return len(c.Keys) == 0 && !hasTLS && usesSockets(transport)
}

// checkExposure refuses a transport through which other machines could join without a secret.
func (c *Config) checkExposure(transport Transport) error {
	at := transport.LocalAddr()
	switch {
	case c.Insecure || at.Addr().IsLoopback() || !c.isUnprotected(transport):
		return nil
	case c.Wire.Foreign():
		return fmt.Errorf("selkie: other machines can reach %v, and foca's wire cannot be encrypted: "+
			"set Config.Insecure if you trust every machine on that network", at)
	}
	return fmt.Errorf("selkie: other machines can reach %v, so the node needs a key: set Config.Keys or Config.KeyFile, "+
		"or set Config.Insecure if you trust every machine on that network", at)
}

// usersOf returns what keeps other users out of an unprotected node on loopback, and otherwise nil.
// An insecure node admits them, but still uses it to explain why another node refuses it.
func (c *Config) usersOf(transport Transport, log *slog.Logger) *link.Users {
	at := transport.LocalAddr()
	if !at.Addr().IsLoopback() || !c.isUnprotected(transport) {
		return nil
	}
	var users *link.Users
	kernel, err := sockowner.Open(at.Addr())
	if err == nil {
		_, hasStreams := transport.(StreamTransport)
		users, err = link.NewUsers(kernel, at, hasUDPSocket(transport), hasStreams)
	}
	if c.Insecure {
		users.AdmitAll()
	} else if err != nil {
		log.Warn("this system does not say who owns a socket, so other users of this machine can join the cluster: "+
			"give it a key to keep them out", "error", err)
	}
	return users
}
