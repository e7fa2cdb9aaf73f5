package selkie

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"

	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/localaddr"
	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/swim"
)

// withPort returns "host:port" of an address that may lack the port. A wrong one is returned as it is.
func withPort(at string, port uint16) string {
	if a, err := input.Split(at, port); err == nil {
		return a.String()
	}
	return at
}

// isLiteral reports whether a "host:port" needs no lookup.
func isLiteral(hostport string) bool {
	_, err := netip.ParseAddrPort(hostport)
	return err == nil
}

// resolve returns the IP addresses of a host name. Tests replace it.
var resolve = localaddr.This().Lookup

func thisMachine() localaddr.Machine {
	m := localaddr.This()
	m.Lookup = resolve
	return m
}

// parseBind reads [Config.Bind].
func parseBind(at string) (netip.AddrPort, error) {
	if at == "" {
		at = ":0"
	}
	// As in net.Listen, the port may be the name of a service, or empty for 0.
	if host, service, err := net.SplitHostPort(at); err == nil {
		if port, err := net.LookupPort("udp", service); err == nil {
			at = net.JoinHostPort(host, strconv.Itoa(port))
		}
	}
	bind, err := thisMachine().Bind(context.Background(), at)
	if err != nil {
		return bind, fmt.Errorf("selkie: Config.Bind: %w", err)
	}
	return bind, nil
}

// lookup returns the addresses that [Config.Advertise] stands for.
func lookup(ctx context.Context, advertise string, bound netip.AddrPort) ([]netip.AddrPort, error) {
	return thisMachine().Advertise(ctx, advertise, bound)
}

// lookupSeed returns the addresses of a seed. If some are of our family, IPv4 or IPv6, the
// others are left out, because our socket may not reach them.
func lookupSeed(ctx context.Context, seed string, self netip.AddrPort) (found []netip.AddrPort, err error) {
	a, err := input.ParseSeed(seed)
	if err != nil {
		return nil, err
	}
	if at, ok := a.Literal(); ok {
		return []netip.AddrPort{at}, nil // the resolver would drop its zone
	}
	ips, err := resolve(ctx, a.Host)
	if err != nil {
		return nil, fmt.Errorf("%v: %w", a, err)
	}
	for _, ip := range localaddr.OfFamily(ips, self.Addr()) {
		found = append(found, netip.AddrPortFrom(ip, a.Port))
	}
	return found, nil
}

// usableSeeds returns the seeds of a call of Join that are addresses, within the limit. It logs the others, or
// returns an error if none is left.
func usableSeeds(seeds []string, log *slog.Logger) ([]string, error) {
	var list input.SeedList
	for _, seed := range seeds {
		list.Add("", seed)
	}
	switch err := list.Err(); {
	case len(list.Seeds) == 0:
		return nil, fmt.Errorf("%w: %w", ErrNoSeed, err)
	case err != nil:
		log.Warn("some seeds are skipped", "error", err)
	}
	return seedset.Sample(list.Seeds, seedset.MaxSeeds), nil
}

// identify returns the identity of a generation at an address. The zone of an IPv6 address may be
// the name of an interface.
func identify(at netip.AddrPort, generation uint64) (ID, error) {
	if iface, err := net.InterfaceByName(at.Addr().Zone()); err == nil {
		at = netip.AddrPortFrom(at.Addr().WithZone(strconv.Itoa(iface.Index)), at.Port())
	}
	return swim.NewID(at, generation)
}
