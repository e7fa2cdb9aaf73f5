package tcp

import (
	"net/netip"
	"slices"
	"sync"
)

// offers chooses which of our certificates a host is shown, because it may not trust the newest one
// yet. It goes by the host, since a handshake knows nothing else of a caller. Its methods may be
// called concurrently.
type offers struct {
	open func() []*packets

	mu       sync.Mutex
	fallback map[netip.Addr]*credential
}

// maxFallbacks bounds offers.fallback. It is emptied when it is full, which costs each host a
// failed handshake.
const maxFallbacks = 4096

// choose returns the certificate for a new connection. A stream has no second attempt, so it gets
// the oldest one that the host accepts on a connection for datagrams. An unknown host may be the
// NAT in front of any member.
func (o *offers) choose(s *settings, host netip.Addr, isStream bool) *credential {
	if len(s.previous) == 0 {
		return s.credential
	}
	all, withHost, withAny := s.credentials(), -1, 0
	if isStream {
		for _, p := range o.open() {
			age := slices.IndexFunc(all, p.pass.Load().own.equals)
			if withAny = max(withAny, age); p.remote.Addr() == host {
				withHost = max(withHost, age)
			}
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if c := o.fallback[host]; c != nil && withHost < 0 {
		withHost = slices.IndexFunc(all, c.equals)
	}
	if withHost < 0 {
		return all[withAny]
	}
	return all[withHost]
}

// noteRefusal makes a host get the next older certificate, and after the oldest the newest again.
func (o *offers) noteRefusal(s *settings, host netip.Addr, refused *credential) {
	all := s.credentials()
	next := (slices.IndexFunc(all, refused.equals) + 1) % len(all)
	if len(all) == 1 {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.fallback == nil || len(o.fallback) >= maxFallbacks {
		o.fallback = make(map[netip.Addr]*credential)
	}
	o.fallback[host] = all[next]
}

// forget drops the refusals of a host.
func (o *offers) forget(host netip.Addr) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.fallback, host)
}
