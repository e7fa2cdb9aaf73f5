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
	"github.com/selkie-go/selkie/cmd/selkie/internal/nameserver"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/status"
)

// A dnsService is the name server of an agent. Its port is open before the node starts, so that an
// agent that cannot bind the port does not disturb the cluster.
type dnsService struct {
	*nameserver.Server
	node *awaitedNode
}

// listenDNS returns nil without --dns.
func listenDNS(at netip.AddrPort, domain string, log *slog.Logger) (*dnsService, error) {
	if !at.IsValid() {
		return nil, nil
	}
	node := &awaitedNode{started: make(chan struct{})}
	server, err := nameserver.Listen(at, domain, node, log)
	if errors.Is(err, os.ErrPermission) && at.Port() < 1024 {
		err = fmt.Errorf("%w: ports below 1024 need root or the capability CAP_NET_BIND_SERVICE; "+
			"grant that, or use a port such as 8653 and let your resolver forward to it", err)
	}
	if err != nil {
		return nil, err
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

// Status implements [nameserver.Node].
func (a *awaitedNode) Status() status.Status {
	if !a.hasStarted() {
		return status.Stopped(errNotStarted)
	}
	return a.node.Status()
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
