package agent

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net/netip"
	"os"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/nameserver"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/insight"
	"github.com/spf13/pflag"
)

type dnsSettings struct {
	addr, domain string
	isPublic     bool
}

func (d *dnsSettings) on(f *pflag.FlagSet) {
	f.StringVar(&d.addr, "dns", "", "address on which to serve DNS, such as 127.0.0.1:8653")
	f.StringVar(&d.domain, "dns-domain", "selkie.internal", "DNS domain of the services and members")
	f.BoolVar(&d.isPublic, "dns-public", false, "allow a --dns address other than loopback; DNS clients need no key")
}

// dns resolves --dns. A reload keeps the resolved address if the setting is unchanged.
func (v *validator) dns(ctx context.Context, p *plan) (err error) {
	s, d := v.set, v.set.dns
	if err := nameserver.CheckDomain(d.domain); err != nil {
		return exit.Errorf(exit.Usage, "%s: %w", s.called("dns-domain"), err)
	}
	switch {
	case input.Trim(d.addr) == "":
		return nil
	case p.node.Wire.Foreign():
		return exit.Errorf(exit.Usage, "%s: packets of foca have no place for services", s.called("dns"))
	case lacksPort(d.addr):
		return exit.Errorf(exit.Usage, "%s %.80q is not host:port, such as 127.0.0.1:8653", s.called("dns"), d.addr)
	case v.started != nil && v.started.set.dns.addr == d.addr:
		p.dns = v.started.dns
	default:
		if p.dns, err = v.machine.Bind(ctx, d.addr); err != nil {
			return s.addressError("dns", err)
		}
	}
	switch {
	case !p.dns.Addr().IsLoopback() && !d.isPublic:
		return exit.Errorf(exit.Usage, "%s %v is not a loopback address, and DNS has no authentication: add --dns-public if every machine on that network may list the services and members", s.called("dns"), p.dns)
	case p.dns.Port() != 0 && p.dns.Port() == p.bind.Port() && overlap(p.dns.Addr(), p.bind.Addr()):
		return exit.Errorf(exit.Usage, "%s: members use %v: choose another port", s.called("dns"), p.bind)
	}
	return nil
}

// lacksPort reports whether an address would get a default port.
func lacksPort(addr string) bool {
	one, _ := input.Split(addr, 1) // A malformed address gives the same result for both default ports.
	other, _ := input.Split(addr, 2)
	return one != other
}

func overlap(a, b netip.Addr) bool {
	return a == b || ((a.IsUnspecified() || b.IsUnspecified()) && a.Is4() == b.Is4())
}

// A dnsService is the name server of an agent. Its port is open before the node starts, so that an
// agent that cannot bind the port does not disturb the cluster.
type dnsService struct {
	*nameserver.Server
	node *awaitedNode
}

// openDNS returns nil without --dns.
func openDNS(p *plan, log *slog.Logger) (*dnsService, error) {
	if !p.dns.IsValid() {
		return nil, nil
	}
	node := &awaitedNode{started: make(chan struct{})}
	server, err := nameserver.Listen(p.dns, p.set.dns.domain, node, log)
	if errors.Is(err, os.ErrPermission) && p.dns.Port() < 1024 {
		err = fmt.Errorf("%w: ports below 1024 need root or the capability CAP_NET_BIND_SERVICE; "+
			"grant that, or use a port such as 8653 and let your resolver forward to it", err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.set.called("dns"), err)
	}
	return &dnsService{server, node}, nil
}

// An awaitedNode is a [nameserver.Node] that has no members and is not ready until it gets its
// node.
type awaitedNode struct {
	started chan struct{} // started is closed when node is set.
	node    nameserver.Node
}

func (a *awaitedNode) set(node *selkie.Node) {
	a.node = nameserver.Of(node)
	close(a.started)
}

func (a *awaitedNode) hasStarted() bool { return chans.IsClosed(a.started) }

// Report implements [nameserver.Node].
func (a *awaitedNode) Report() insight.Report {
	if !a.hasStarted() {
		return insight.Report{Knowledge: insight.None, Why: errNotStarted}
	}
	return a.node.Report()
}

var errNotStarted = errors.New("the node has not started")

// Resolve implements [nameserver.Node].
func (a *awaitedNode) Resolve(ctx context.Context, name string) (selkie.EndpointSet, error) {
	if !a.hasStarted() {
		return selkie.EndpointSet{}, errNotStarted
	}
	return a.node.Resolve(ctx, name)
}

// Members implements [nameserver.Node].
func (a *awaitedNode) Members() iter.Seq[selkie.Member] {
	if !a.hasStarted() {
		return func(func(selkie.Member) bool) {}
	}
	return a.node.Members()
}

// Watch implements [nameserver.Node].
func (a *awaitedNode) Watch(ctx context.Context) iter.Seq[selkie.Event] {
	return func(yield func(selkie.Event) bool) {
		if chans.Await(ctx, a.started) == nil {
			a.node.Watch(ctx)(yield)
		}
	}
}
