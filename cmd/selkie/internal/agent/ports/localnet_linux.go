package ports

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/localaddr"
)

// MayLeadToLoopback implements [System]. A rule of the firewall can do so only with the setting
// route_localnet, and only by tracking connections. The setting alone says little, because the pods
// of Kubernetes inherit it from their nodes.
func (Kernel) MayLeadToLoopback(ip netip.Addr) bool {
	if !ip.Unmap().Is4() || !isNonzero("/proc/sys/net/netfilter/nf_conntrack_count") {
		return false
	}
	if routesLocalnet("all") {
		return true
	}
	interfaces, _ := localaddr.This().Interfaces(localaddr.WithNames) // Without them, no rule is known.
	return slices.ContainsFunc(interfaces, func(i localaddr.Interface) bool {
		return slices.Contains(i.Addrs, ip.Unmap()) && routesLocalnet(i.Name)
	})
}

func routesLocalnet(device string) bool {
	return isNonzero(filepath.Join("/proc/sys/net/ipv4/conf", device, "route_localnet"))
}

func isNonzero(path string) bool {
	number, err := os.ReadFile(filepath.Clean(path))
	return err == nil && strings.TrimSpace(string(number)) != "0"
}
