package leases

import (
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/services"
	"github.com/selkie-go/selkie/internal/api"
)

// This file keeps the services of held leases offered through a restart of the agent, because a
// holder's next renewal may be seconds away.

// A Saved is a lease with services that was held when the agent left. It grants nothing.
type Saved struct {
	Lease    string           `json:"lease"`
	Holder   string           `json:"holder"` // Holder includes the hash of the secret.
	Token    uint64           `json:"token"`
	Expires  time.Time        `json:"expires"`
	GivesWay bool             `json:"gives_way,omitempty"`
	Services []services.Saved `json:"services"`
	// Raised has the tokens that services have taken over from other leases.
	Raised map[string]uint64 `json:"raised,omitempty"`
}

func savedLeaseOf(lease string, held *heldLease) Saved {
	saved := Saved{
		Lease: lease, Holder: held.holder, Token: held.token,
		GivesWay: held.isDraining(),                        // The next process decides on a failover anew.
		Expires:  time.Now().Add(time.Until(held.expires)), // The wall clock may have been stepped.
	}
	for _, s := range held.services {
		saved.Services = append(saved.Services, services.SavedOf(s, 0))
		if s.Token > held.token {
			if saved.Raised == nil {
				saved.Raised = make(map[string]uint64)
			}
			saved.Raised[s.Name] = s.Token
		}
	}
	return saved
}

// Inherit offers the services of the leases that an earlier process has saved at some time.
func (s *Service) Inherit(all []Saved, savedAt time.Time) {
	for _, saved := range all {
		s.local.inherit(saved, savedAt)
	}
}

// inherit offers the services of a lease until it expires, or until its holder renews or releases
// it. A clock that was set back since savedAt does not add to the time that remained then.
func (t *localLeases) inherit(saved Saved, savedAt time.Time) {
	remaining := min(time.Until(saved.Expires), saved.Expires.Sub(savedAt), api.MaxLeaseTTL)
	if remaining <= 0 {
		return
	}
	held := &heldLease{
		holder: saved.Holder, token: saved.Token,
		expires: time.Now().Add(remaining),
	}
	if saved.GivesWay {
		held.stage = stopping
	}
	for _, savedService := range saved.Services {
		if s, ok := savedService.Service(); ok {
			s.Token = max(saved.Token, saved.Raised[s.Name])
			held.services = append(held.services, s)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	held.timer = time.AfterFunc(remaining, func() { t.expire(saved.Lease) })
	t.held[saved.Lease] = held
	t.offerAll()
}
