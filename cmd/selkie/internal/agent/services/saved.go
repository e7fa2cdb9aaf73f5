package services

import (
	"net/netip"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/servicetag"
)

// A Saved is an instance as the file restart has it.
type Saved struct {
	Name       string  `json:"service"`
	Addr       string  `json:"addr"`
	Failure    string  `json:"failure,omitempty"`
	TTLSeconds float64 `json:"ttl_seconds,omitempty"`
	Labels     string  `json:"labels,omitempty"`
	// HasListened says that the port is known to have had a server.
	HasListened bool `json:"has_listened,omitempty"`
	// IsUDP says that this server has had only a UDP socket.
	IsUDP bool `json:"is_udp,omitempty"`
	// IsReplica says, in the file standbys, that the instance has never held a lease, and has the
	// label ro beside Labels.
	IsReplica bool `json:"is_replica,omitempty"`
}

// SavedOf returns the saved form of an instance. ttl is zero unless it was registered.
func SavedOf(s selkie.Service, ttl time.Duration) Saved {
	return Saved{
		Name:       s.Name,
		Addr:       servicetag.Format(s.Addr, ""),
		Failure:    s.Failure,
		TTLSeconds: ttl.Seconds(),
		Labels:     s.Labels,
	}
}

// Service returns the instance, and reports whether it is valid.
func (s Saved) Service() (selkie.Service, bool) {
	addr, _, ok := servicetag.Parse(s.Name, s.Addr, netip.Addr{})
	return selkie.Service{Name: s.Name, Addr: addr, Failure: s.Failure, Labels: s.Labels}, ok
}

// Save returns the state of the configured and the registered instances, for the next process.
func (m *Manager) Save() (ofSettings, ofRegistry []Saved) {
	for _, s := range m.announcer.servicesOf(configured) {
		ofSettings = append(ofSettings, SavedOf(s, 0))
	}
	return m.withPorts(ofSettings), m.withPorts(m.registry.saved())
}

// withPorts adds what is known about their ports to some instances, and returns them.
func (m *Manager) withPorts(all []Saved) []Saved {
	for i, saved := range all {
		if s, ok := saved.Service(); ok {
			history := m.ports.historyOf(keyOf(s))
			all[i].HasListened = history.HasListened
			all[i].IsUDP = history.IsUDP
		}
	}
	return all
}

// Inherit gives the configured instances their state from before a restart. It must precede the
// first call of [Manager.Configure].
func (m *Manager) Inherit(ofSettings []Saved) {
	for _, saved := range ofSettings {
		if s, ok := saved.Service(); ok {
			m.set.inherit(s)
			m.ports.inherit(keyOf(s), saved)
		}
	}
}

// Restore registers instances with their whole TTL, because nobody could renew them during the
// restart. It must follow the first call of [Manager.Configure], whose instances take precedence.
func (m *Manager) Restore(ofRegistry []Saved) {
	for _, saved := range ofRegistry {
		if s, ok := saved.Service(); ok {
			m.ports.inherit(keyOf(s), saved)
			if err := m.registry.register(s, min(time.Duration(saved.TTLSeconds*float64(time.Second)), api.MaxTTL)); err != nil {
				m.log.Warn("an instance from before the restart is not registered again", "service", s.Name, "error", err)
			}
		}
	}
}
