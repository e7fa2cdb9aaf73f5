package selkiehttp

import (
	"cmp"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

// maxSecure limits the services that have a transport of their own.
const maxSecure = 1024

// senders has the transports that a [Transport] has made itself. The zero value is ready.
type senders struct {
	mu     sync.Mutex
	plain  *http.Transport            // This is a copy of Transport.Base with our defaults.
	secure map[string]*http.Transport // Each service has its own transport for https.
}

// of returns the transport that sends the requests for a service.
func (s *senders) of(base http.RoundTripper, scheme, service string) http.RoundTripper {
	s.mu.Lock()
	defer s.mu.Unlock()
	standard, isStandard := base.(*http.Transport)
	// Another scheme can only come from RegisterProtocol, which a copy of the base would not have.
	isRegistered := scheme != "http" && scheme != "https"
	if base != nil && (!isStandard || isRegistered) {
		return base
	}
	if s.plain == nil {
		s.plain = withDefaults(standard)
	}
	if scheme != "https" {
		return s.plain
	}
	if s.secure[service] == nil {
		if s.secure == nil || len(s.secure) == maxSecure {
			s.closeIdleLocked()
			s.secure = make(map[string]*http.Transport)
		}
		s.secure[service] = expecting(s.plain, service)
	}
	return s.secure[service]
}

// withDefaults returns a copy of a transport, which may be nil, with our values in the fields that
// it leaves empty.
func withDefaults(base *http.Transport) *http.Transport {
	own := &http.Transport{ForceAttemptHTTP2: true, ExpectContinueTimeout: time.Second}
	if base != nil {
		own = clone(base)
	}
	own.Proxy = nil // A proxy would get the name of the service, and not the endpoint.

	if own.DialContext == nil && own.Dial == nil { //nolint:staticcheck // DialContext would override a program's deprecated Dial.
		// The timeout allows for one lost packet, and leaves time to try another endpoint if a
		// machine is off.
		own.DialContext = (&net.Dialer{Timeout: 2 * time.Second}).DialContext
	}
	own.MaxIdleConnsPerHost = cmp.Or(own.MaxIdleConnsPerHost, 100)
	own.IdleConnTimeout = cmp.Or(own.IdleConnTimeout, 90*time.Second)
	own.TLSHandshakeTimeout = cmp.Or(own.TLSHandshakeTimeout, 10*time.Second)
	return own
}

// expecting returns a copy of a transport that verifies certificates against the service's name,
// not the IP address.
func expecting(base *http.Transport, service string) *http.Transport {
	own := clone(base)
	if own.TLSClientConfig == nil {
		own.TLSClientConfig = new(tls.Config)
	}
	own.TLSClientConfig.ServerName = cmp.Or(own.TLSClientConfig.ServerName, service)
	return own
}

func clone(base *http.Transport) *http.Transport {
	own := base.Clone()
	// A base without special settings has switched HTTP/2 on by itself, and the copy still offers
	// it to servers.
	if own.TLSClientConfig != nil && slices.Contains(own.TLSClientConfig.NextProtos, "h2") {
		own.ForceAttemptHTTP2 = true
	}
	return own
}

func (s *senders) closeIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeIdleLocked()
}

func (s *senders) closeIdleLocked() {
	if s.plain != nil {
		s.plain.CloseIdleConnections()
	}
	for _, t := range s.secure {
		t.CloseIdleConnections()
	}
}
