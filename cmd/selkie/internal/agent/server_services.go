package agent

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/servicetag"
)

const maxServiceRequest = 64 << 10

// checkMember returns an error if this member has left the cluster, because nobody would see a
// change to its services.
func (g *agent) checkMember() error {
	if g.node.Self().State == selkie.Left {
		return server.Conflict(errors.New("this member has left the cluster"))
	}
	return nil
}

func (g *agent) postRegister(ctx context.Context, req api.RegisterRequest) (any, error) {
	if err := g.checkMember(); err != nil {
		return nil, err
	}
	addr, err := servicetag.ParseAddr(req.Addr)
	if err == nil {
		s := selkie.Service{Name: req.Service, Addr: addr, Failure: servicetag.Cut(req.Failure), Labels: req.Labels}
		ttl := time.Duration(req.TTLSeconds * float64(time.Second))
		if g.registry.isRenewal(s, ttl) {
			server.OmitChange(ctx)
		}
		err = g.registry.register(s, ttl)
	}
	if !addr.Addr().IsValid() || addr.Addr().IsUnspecified() {
		addr = netip.AddrPortFrom(g.node.Self().Addr().Addr(), addr.Port())
	}
	return api.Registered{Addr: addr}, err
}

func (g *agent) postDeregister(_ context.Context, req api.DeregisterRequest) (any, error) {
	addr, err := servicetag.ParseAddr(req.Addr)
	if err != nil {
		return nil, err
	}
	wasRegistered, err := g.registry.deregister(selkie.Service{Name: req.Service, Addr: addr})
	return api.Changed{Changed: wasRegistered}, err
}

func (g *agent) postDrainService(_ context.Context, req api.DrainServiceRequest) (any, error) {
	if err := g.checkMember(); err != nil {
		return nil, err
	}
	isSaved, err := g.serviceDrainer.drain(req.Service, req.Reason)
	return api.Drained{Saved: isSaved}, err
}

func (g *agent) postResumeService(_ context.Context, req api.ResumeServiceRequest) (any, error) {
	if err := g.checkMember(); err != nil {
		return nil, err
	}
	wasDrained, err := g.serviceDrainer.resume(req.Service)
	return api.Changed{Changed: wasDrained}, err
}
