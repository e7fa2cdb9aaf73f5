package selkiegrpc

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"

	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	"google.golang.org/grpc/balancer/endpointsharding"
	"google.golang.org/grpc/balancer/pickfirst"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/balance"
)

type contextKey struct{}

// WithKey returns a context whose calls go to the first endpoint of [selkie.EndpointSet.ForKey]. If
// the connection to that endpoint has failed, they go to the second or third. An attempt that gets
// no answer fails only after gRPC's connect timeout, which grpc.WithConnectParams sets. An empty
// key is the same as no key.
//
// Calls also pass over an endpoint that hangs: it has answered nothing for a second or more, and
// five calls have reached their deadline meanwhile. It gets a trial a second after each timeout,
// and its first answer brings its keys back.
func WithKey(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, contextKey{}, key)
}

// maxTries is how many endpoints a call with a key may try.
const maxTries = 3

// gRPC looks up balancing policies by name, and requires them to be registered during init.
func init() { balancer.Register(policy{}) }

// policy sends a call to the owner of its key, or else to the endpoints in turn.
type policy struct{}

// Name implements [balancer.Builder].
func (policy) Name() string { return name }

// Build implements [balancer.Builder].
func (policy) Build(conn balancer.ClientConn, options balancer.BuildOptions) balancer.Balancer {
	parent := &routingConn{ClientConn: conn}
	return router{endpointsharding.NewBalancer(parent, options, balancer.Get(pickfirst.Name).Build, endpointsharding.Options{}), parent}
}

// routes is what the resolver tells the balancer.
type routes struct {
	service string
	set     selkie.EndpointSet
	arrived *atomic.Bool // The balancer sets this to tell the resolver that gRPC uses our policy.
}

// A router keeps a connection to each endpoint.
type router struct {
	balancer.Balancer
	parent *routingConn
}

// UpdateClientConnState implements [balancer.Balancer].
func (r router) UpdateClientConnState(state balancer.ClientConnState) error {
	if latest, ok := state.ResolverState.Attributes.Value(routesKey{}).(routes); ok {
		latest.arrived.Store(true)
		r.parent.routes.Store(&latest)
		// With HTTPS_PROXY, gRPC has given all endpoints the address of the proxy, which would
		// merge them into one.
		state.ResolverState.Endpoints = endpointsOf(latest.set)
	}
	// A service config can then ask for gRPC's health checks.
	return r.Balancer.UpdateClientConnState(balancer.ClientConnState{ResolverState: pickfirst.EnableHealthListener(state.ResolverState)})
}

// A routingConn replaces each picker on its way to gRPC with ours.
type routingConn struct {
	balancer.ClientConn
	routes atomic.Pointer[routes] // The routes are nil unless our resolver is in use.
	load   balance.Load
}

// UpdateState implements [balancer.ClientConn].
func (c *routingConn) UpdateState(state balancer.State) {
	latest := c.routes.Load()
	children := endpointsharding.ChildStatesFromPicker(state.Picker)
	switch {
	case latest != nil && len(children) == 0:
		state.Picker = base.NewErrPicker(fmt.Errorf("selkiegrpc: %s: the service has no endpoint", latest.service))
	case latest != nil:
		p := &picker{routes: *latest, load: &c.load, fallback: state.Picker, connections: make(map[netip.AddrPort]balancer.State, len(children))}
		for _, child := range children {
			addr, err := netip.ParseAddrPort(child.Endpoint.Addresses[0].Addr)
			if err != nil {
				continue // The address is not one of our resolver's.
			}
			p.connections[addr] = child.State
			if child.State.ConnectivityState == connectivity.Ready {
				p.ready = append(p.ready, addr)
			}
		}
		state.Picker = p
	}
	c.ClientConn.UpdateState(state)
}

// A picker chooses the connection for each call. It never changes.
type picker struct {
	routes
	load        *balance.Load
	connections map[netip.AddrPort]balancer.State // The key is the endpoint's address.
	ready       []netip.AddrPort                  // The connections to these addresses are ready.
	fallback    balancer.Picker                   // The fallback waits or fails while no connection is ready.
}

// Pick implements [balancer.Picker].
func (p *picker) Pick(info balancer.PickInfo) (balancer.PickResult, error) {
	key, _ := info.Ctx.Value(contextKey{}).(string)
	if key == "" {
		return p.pickInTurn(info)
	}
	endpoints := p.set.ForKey(key, maxTries)
	p.load.PassOver(endpoints)
	for i, e := range endpoints {
		connection, isKnown := p.connections[e.Addr]
		switch {
		case !isKnown: // The picker for the new endpoints is about to follow.
			return balancer.PickResult{}, balancer.ErrNoSubConnAvailable
		case connection.ConnectivityState != connectivity.TransientFailure || i == len(endpoints)-1:
			return p.pickAt(e.Addr, info) // This waits while the connection is being made.
		}
	}
	return balancer.PickResult{}, fmt.Errorf("selkiegrpc: %s: no endpoint takes keys, because all have the weight 0", p.service)
}

// pickInTurn chooses the connection for a call without a key.
func (p *picker) pickInTurn(info balancer.PickInfo) (balancer.PickResult, error) {
	if len(p.ready) == 0 {
		return p.fallback.Pick(info)
	}
	return p.pickAt(p.load.Choose(p.ready, info.FullMethodName), info)
}

// pickAt picks the connection to an address, and counts the call until it is done.
func (p *picker) pickAt(addr netip.AddrPort, info balancer.PickInfo) (balancer.PickResult, error) {
	result, err := p.connections[addr].Picker.Pick(info)
	if err != nil {
		return result, err
	}
	call := p.load.BeginMethod(addr, info.FullMethodName)
	childDone := result.Done
	result.Done = func(outcome balancer.DoneInfo) {
		call.End(balance.Outcome{
			// A stream that the caller ends by cancelling it was answered too, if anything has arrived.
			IsAnswered:  outcome.BytesReceived,
			HasFailed:   outcome.Err != nil,
			HasTimedOut: status.Code(outcome.Err) == codes.DeadlineExceeded,
		})
		if childDone != nil {
			childDone(outcome)
		}
	}
	return result, nil
}
