// Package selkiegrpc lets a gRPC client call the services of a selkie cluster:
//
//	conn, err := grpc.NewClient("selkie:///greeter",
//		grpc.WithResolvers(selkiegrpc.Builder{Node: node}),
//		grpc.WithTransportCredentials(insecure.NewCredentials()))
//
// Calls take turns among the endpoints of [selkie.Node.WatchEndpoints], unless an endpoint is
// behind: its latest five calls or more are unanswered, and the first of them is 250 ms old. Such
// an endpoint gets at most one call a second. The others take the rest, unless their own latest
// call of the method failed. A call whose context comes from [WithKey] goes to the owner of its key
// instead. Give every call a deadline, because a server that hangs still gets some calls.
//
// Only gRPC's keepalive ends the calls to a machine that has died. docs/library/services.md in the
// repository has the settings, and is the guide.
package selkiegrpc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/serviceconfig"

	"github.com/selkie-go/selkie"
)

// name identifies both the URL scheme and the balancing policy.
const name = "selkie"

// ourPolicy is the value of loadBalancingConfig in a service config that selects the policy.
const ourPolicy = `[{"` + name + `":{}}]`

// A Builder resolves targets of the form selkie:///SERVICE. Pass it to grpc.WithResolvers.
//
// While the node joins its cluster, calls wait. If it finds no cluster, or the service has no
// endpoint, they fail with the code Unavailable and the reason, unless they wait for readiness.
// Close the connection before the node.
//
// Endpoints are dialled directly, whatever HTTPS_PROXY says. With TLS, a certificate must be valid
// for the service's name, unless the client sets another authority.
//
// With grpc.WithDisableServiceConfig, gRPC ignores the resolver's config and its balancing policy.
// Pass {"loadBalancingConfig":[{"selkie":{}}]} to grpc.WithDefaultServiceConfig then. Otherwise
// [WithKey] has no effect, and the resolver writes an error to gRPC's log.
type Builder struct {
	// Node knows the endpoints.
	Node *selkie.Node
	// ServiceConfig is an optional service config in JSON, such as one with a retry policy. Set it
	// here, because gRPC ignores grpc.WithDefaultServiceConfig if a resolver provides a config, as
	// this one does. If it names a balancing policy, [WithKey] has no effect.
	ServiceConfig string
}

// Scheme implements [resolver.Builder].
func (Builder) Scheme() string { return name }

// OverrideAuthority implements [resolver.AuthorityOverrider]. It leaves the label out of LABEL.NAME,
// so that a server needs only a certificate for the name of its service.
func (Builder) OverrideAuthority(target resolver.Target) string {
	selector := target.Endpoint()
	return url.PathEscape(selector[strings.LastIndexByte(selector, '.')+1:])
}

// Build implements [resolver.Builder].
func (b Builder) Build(target resolver.Target, conn resolver.ClientConn, options resolver.BuildOptions) (resolver.Resolver, error) {
	if b.Node == nil {
		return nil, errors.New("selkiegrpc: the Builder has no Node")
	}
	if target.URL.Host != "" {
		return nil, fmt.Errorf("selkiegrpc: the target %q needs three slashes, as in selkie:///greeter", target.URL.String())
	}
	config, err := parseConfig(conn, b.ServiceConfig)
	if err != nil {
		return nil, fmt.Errorf("selkiegrpc: Builder.ServiceConfig: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	f := &follower{node: b.Node, service: target.Endpoint(), conn: conn, config: config, cancel: cancel, done: make(chan struct{})}
	go f.run(ctx, options.DisableServiceConfig)
	return f, nil
}

// parseConfig returns a service config, with our balancing policy unless it has another.
func parseConfig(conn resolver.ClientConn, text string) (*serviceconfig.ParseResult, error) {
	var fields map[string]json.RawMessage
	err := json.Unmarshal([]byte(cmp.Or(text, "{}")), &fields)
	if err != nil {
		return nil, err
	}
	all := map[string]json.RawMessage{"loadBalancingConfig": json.RawMessage(ourPolicy)}
	for field := range fields {
		if strings.EqualFold(field, "loadBalancingConfig") || strings.EqualFold(field, "loadBalancingPolicy") {
			clear(all)
		}
	}
	maps.Copy(all, fields)
	merged, err := json.Marshal(all)
	if err != nil {
		return nil, err
	}
	parsed := conn.ParseServiceConfig(string(merged))
	return parsed, parsed.Err
}

// A follower passes the endpoints of one service on to a connection.
type follower struct {
	node    *selkie.Node
	service string
	conn    resolver.ClientConn
	config  *serviceconfig.ParseResult
	cancel  context.CancelFunc
	done    chan struct{}
	arrived atomic.Bool // Our balancing policy has received a state.
}

func (f *follower) run(ctx context.Context, checkPolicy bool) {
	defer close(f.done)
	// The watch says nothing while the node cannot know the endpoints, so calls would wait without
	// learning why.
	_, err := f.node.Resolve(ctx, f.service)
	if err != nil && ctx.Err() == nil {
		f.conn.ReportError(err)
	}
	for set := range f.node.WatchEndpoints(ctx, f.service) {
		attached := attributes.New(routesKey{}, routes{service: f.service, set: set, arrived: &f.arrived})
		// An error would only mean that the set is empty. No retry is needed, because the watch
		// delivers the next set.
		_ = f.conn.UpdateState(resolver.State{Endpoints: endpointsOf(set), ServiceConfig: f.config, Attributes: attached})
		// UpdateState has waited for the policy. Another policy cannot be made to refuse only the
		// calls that have a key.
		if checkPolicy && !f.arrived.Load() && ctx.Err() == nil {
			grpclog.Errorf("selkiegrpc: %s: calls ignore their keys because of grpc.WithDisableServiceConfig: "+
				"add grpc.WithDefaultServiceConfig(`{\"loadBalancingConfig\":%s}`)", f.service, ourPolicy)
		}
		checkPolicy = false
	}
}

type (
	routesKey     struct{}
	generationKey struct{}
)

func endpointsOf(set selkie.EndpointSet) (endpoints []resolver.Endpoint) {
	for _, e := range set.All() {
		// The generation makes gRPC treat a restarted member's address as new, so it reconnects
		// without backoff.
		address := resolver.Address{Addr: e.Addr.String(), Attributes: attributes.New(generationKey{}, e.Member().ID.Generation())}
		endpoints = append(endpoints, resolver.Endpoint{Addresses: []resolver.Address{address}})
	}
	return endpoints
}

// ResolveNow implements [resolver.Resolver]. It does nothing, because the node reports each change.
func (*follower) ResolveNow(resolver.ResolveNowOptions) {}

// Close implements [resolver.Resolver].
func (f *follower) Close() {
	f.cancel()
	<-f.done
}
