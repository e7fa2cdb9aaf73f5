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
// route_localnet.
func (Kernel) MayLeadToLoopback(ip netip.Addr) bool {
	if !ip.Unmap().Is4() {
		return false
	}
	interfaces, _ := localaddr.This().Interfaces(localaddr.WithNames) // The setting for all of them remains.
	return routesLocalnet("all") || slices.ContainsFunc(interfaces, func(i localaddr.Interface) bool {
		return slices.Contains(i.Addrs, ip.Unmap()) && routesLocalnet(i.Name)
	})
}

func routesLocalnet(device string) bool {
	setting, err := os.ReadFile(filepath.Join("/proc/sys/net/ipv4/conf", device, "route_localnet"))
	return err == nil && strings.TrimSpace(string(setting)) != "0"
}
