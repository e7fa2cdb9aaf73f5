//go:build !unix

package agent

import "net/netip"

// tryBind does nothing, because Windows has no privileged ports.
func tryBind(netip.AddrPort) error { return nil }
