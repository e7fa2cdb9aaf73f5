package services

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/healthcheck"
	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/ports"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
)

// A Config has what a [Manager] needs.
type Config struct {
	Self    netip.Addr        // Self is the IP address of this member.
	DataDir string            // Drains are saved in this directory, unless it is empty.
	Drains  map[string]string // Drains has the result of [ReadServiceDrains].
	// StandbyDir has the files with the labels of the standbys and with the listeners, unless it is
	// empty. The directory is created with the first of them.
	StandbyDir string
	// RunCheck runs a health check once, on the goroutine of its instance.
	RunCheck func(healthcheck.Check, context.Context) healthcheck.Result
	// Ports says which servers callers can connect to. If it is nil, no port is watched.
	Ports ports.System
	// ForwardedPorts are not watched, because callers reach their servers in another way.
	ForwardedPorts []uint16
	Log            *slog.Logger
}

// A Manager has the services and the drains of an agent.
type Manager struct {
	log            *slog.Logger
	self           netip.Addr // self is the IP address with which the node starts.
	announcer      *announcer
	set            *serviceSet
	registry       *registry
	ports          *portWatcher
	outages        portOutages
	drainer        *drainer
	serviceDrainer *serviceDrainer
	node           *selkie.Node // node is nil until Attach.
}

// New returns a manager without services. It can get them before the node starts, so that no member
// sees the node without them.
func New(cfg Config) *Manager {
	announcer := newAnnouncer(cfg.Drains, cfg.Log)
	announcer.standbys = openStandbyFile(cfg.StandbyDir, cfg.Log)
	set := newServiceSet(announcer, cfg.RunCheck, cfg.Log)
	file := newDrainFile(cfg.DataDir)
	return &Manager{
		log:            cfg.Log,
		self:           cfg.Self,
		announcer:      announcer,
		set:            set,
		registry:       newRegistry(announcer, cfg.Self, cfg.Log),
		ports:          newPortWatcher(announcer, set.checked, cfg),
		drainer:        &drainer{file: file, recheck: set.recheck, log: cfg.Log},
		serviceDrainer: &serviceDrainer{announcer: announcer, file: file, recheck: set.recheckNamed, log: cfg.Log},
	}
}

// Configure replaces the services of the settings, and starts their health checks. interval is the
// default of those. After an error nothing has changed.
func (m *Manager) Configure(offers Offers, interval time.Duration) error {
	return m.set.configure(offers, interval)
}

// LookAtPorts finds the instances to which callers cannot connect, so that the node does not start
// with them. It must follow [Manager.Restore]. After [Manager.Attach], the manager looks by itself.
func (m *Manager) LookAtPorts() { m.ports.look(context.Background(), m.self) }

// AddTo returns the tags with which a node of some name should start: its own, and those of the
// services if they fit.
func (m *Manager) AddTo(tags map[string]string, name string) map[string]string {
	return m.announcer.addTo(tags, name)
}

// Attach announces the services through a node from now on. It must precede any drain, and any
// request to the routes or for a lease.
func (m *Manager) Attach(node *selkie.Node) {
	m.node = node
	m.drainer.node = node
	m.announcer.attach(node)
	m.ports.start(func() netip.Addr { return node.Self().Addr().Addr() })
}

// All returns what the agent means to offer, even if the node does not announce it.
func (m *Manager) All() []selkie.Service { return m.announcer.services() }

// CheckOutput returns what the check of an instance has said, if that is why it is not usable.
func (m *Manager) CheckOutput(name string, port uint16) string { return m.set.output(name, port) }

// Warnings returns what is wrong with the services, and does not show in the member's tags.
func (m *Manager) Warnings() []api.Warning {
	return slices.Concat(m.announcer.unseen(), m.set.failoverWarnings())
}

// Drainer returns what drains and resumes the whole agent for the API.
func (m *Manager) Drainer() server.Drainer { return m.drainer }

// DrainToEnd drains the agent until the process ends. That is not saved, and moves no lease.
func (m *Manager) DrainToEnd() error { return m.drainer.drainToEnd() }

// Close stops the timers, the watch of the ports and the health checks, and waits for their
// commands. The services remain announced. It may be called again.
func (m *Manager) Close() {
	m.ports.close()
	m.set.close()
	m.registry.close()
}
