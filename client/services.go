package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// A Service is the offer of a service by one member that is active, down or restarting. Each
// instance is one offer.
type Service struct {
	Name       string         `json:"service"`
	Addr       netip.AddrPort `json:"addr"`   // The service listens at this address.
	Member     string         `json:"member"` // A member without a name is given by its address.
	MemberAddr netip.AddrPort `json:"member_addr"`
	Usable     bool           `json:"usable"` // Usable is the result of [selkie.Member.Usable].
	Reason     string         `json:"reason"` // Reason tells people why the offer is unusable, avoided or silent.
	// Stale says that the member is absent, but that the offer is listed with the usable ones
	// because it probably works. Either its agent is restarting, or the answering member may be cut
	// off and knows no other endpoint of the service.
	Stale bool `json:"stale,omitempty"`
	// Avoided says that the offer is usable but gets no calls, because its member does not answer
	// the pings of the answering member, several members suspect it, or another member holds or has
	// since held its lease. Only a list of all offers includes it.
	Avoided bool `json:"avoided,omitempty"`
	// Silent says that the offer is an endpoint although its member does not answer pings, because
	// too few others do. Only a list of all offers says so.
	Silent bool `json:"silent,omitempty"`
	// Token is the fencing token of the lease to which the service is tied, or zero.
	Token uint64 `json:"token,omitempty"`
	// Labels are the [selkie.Service.Labels] of the instance.
	Labels string `json:"labels,omitempty"`
	// OnlyFor has the labels, separated by commas, whose callers get an avoided offer or a standby
	// all the same, because the instance that holds the service's lease lacks them. Only a list of
	// all offers has it.
	OnlyFor string `json:"only_for,omitempty"`
}

// Services returns the endpoints of a service as [selkie.Node.Resolve] does, or those of every
// service if name is empty. With all it also returns the offers that fail, are drained or avoided,
// or belong to a member that is down. They are sorted by name and address. The status is 400 for a
// name that no service can have, and 503 if the member has not joined its cluster and cannot know.
func (c *Client) Services(ctx context.Context, name string, all bool) ([]Service, error) {
	path := servicePath(name)
	if all {
		path += "?all=true"
	}
	return get[[]Service](ctx, c, path)
}

// WatchServices returns the endpoints as [Client.Services] does, and the whole list again whenever
// it changes. The sequence ends after an error, or when the member stops. Until the member has
// joined, the status is 503 for every service.
func (c *Client) WatchServices(ctx context.Context, name string) iter.Seq2[[]Service, error] {
	return stream[[]Service](ctx, c, http.MethodGet, servicePath(name)+"?watch=true", nil, "")
}

func servicePath(name string) string {
	if name == "" {
		return "/api/v1/services"
	}
	return "/api/v1/services/" + strings.ReplaceAll(url.PathEscape(name), ".", "%2E") // A name of dots would change the route.
}

// Owners returns up to count owners of a key as [selkie.Node.OwnersOf] does, or as
// [selkie.Node.Owners] does if service is empty. count must be from 1 to 1,024. The status is 503
// if the member has not joined its cluster and cannot know.
func (c *Client) Owners(ctx context.Context, service, key string, count int) ([]selkie.Member, error) {
	query := url.Values{"key": {key}, "count": {strconv.Itoa(count)}}
	if service != "" {
		query.Set("service", service)
	}
	return get[[]selkie.Member](ctx, c, "/api/v1/owners?"+query.Encode())
}

// Drain drains the member as [selkie.Node.Drain] does, and returns it. saved says that the drain
// survives a restart, as it does for an agent with --data-dir. If its disk fails, the agent is
// drained and the status is 502.
func (c *Client) Drain(ctx context.Context, reason string) (self selkie.Member, saved bool, err error) {
	if err := checkText(reason); err != nil {
		return self, false, err
	}
	text, err := post[json.RawMessage](ctx, c, "/api/v1/drain", api.DrainRequest{Reason: reason})
	if err != nil {
		return self, false, err
	}
	var drained api.Drained
	if err = decode(text, &self); err == nil {
		err = decode(text, &drained)
	}
	return self, drained.Saved, err
}

// Resume ends the drain of the member, if there is one, and returns the member. After an error it
// stays drained. The status is 409 while an agent shuts down, and after a member has left.
func (c *Client) Resume(ctx context.Context) (selkie.Member, error) {
	return post[selkie.Member](ctx, c, "/api/v1/resume", nil)
}

// Register registers an instance of a service at an agent. Its name and its address identify it.
// Call Register again within the TTL, which is from a second to 24 hours, or the instance stops
// being usable. Call it every second to have the instance back soon after the agent restarts. Each
// call replaces the failure and the labels. The status is 409 if the agent has too many instances,
// and 501 for programs other than agents.
func (c *Client) Register(ctx context.Context, s selkie.Service, ttl time.Duration) error {
	if err := checkText(s.Failure); err != nil {
		return err
	}
	req := api.RegisterRequest{Service: s.Name, Addr: servicetag.Format(s.Addr, ""), TTLSeconds: ttl.Seconds(), Failure: s.Failure}
	req.Labels = s.Labels
	_, err := post[api.Registered](ctx, c, "/api/v1/register", req)
	return err
}

// Deregister removes the instance with the name and the address of s, and reports whether there was
// one.
func (c *Client) Deregister(ctx context.Context, s selkie.Service) (wasRegistered bool, err error) {
	answer, err := post[api.Changed](ctx, c, "/api/v1/deregister", api.DeregisterRequest{Service: s.Name, Addr: servicetag.Format(s.Addr, "")})
	return answer.Changed, err
}

// DrainService drains all instances of one service at an agent, including those that register
// later. The status is 409 if the agent has no such service.
func (c *Client) DrainService(ctx context.Context, name, reason string) (saved bool, err error) {
	if err := checkText(reason); err != nil {
		return false, err
	}
	answer, err := post[api.Drained](ctx, c, "/api/v1/drain/service", api.DrainServiceRequest{Service: name, Reason: reason})
	return answer.Saved, err
}

// ResumeService ends the drain of one service, and reports whether there was one. A drain of the
// whole agent stays.
func (c *Client) ResumeService(ctx context.Context, name string) (wasDrained bool, err error) {
	answer, err := post[api.Changed](ctx, c, "/api/v1/resume/service", api.ResumeServiceRequest{Service: name})
	return answer.Changed, err
}
