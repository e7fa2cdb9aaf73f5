package tcp

import (
	"crypto/tls"
	"crypto/x509"
	"runtime"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/selkie-go/selkie/internal/concern"
)

// An annex holds what [Files] knows and a [tls.Config] has no field for.
type annex struct {
	authorities authorities
	problems    *atomic.Pointer[[]concern.Concern]
}

// annexes leads from the CAs of a configuration to its annex, so that a program may clone the
// configuration to add a check. The values must not keep the keys alive.
var annexes sync.Map // weak.Pointer[x509.CertPool] to annex

func (a annex) attachTo(cas *x509.CertPool) {
	key := weak.Make(cas)
	annexes.Store(key, a)
	runtime.AddCleanup(cas, func(key weak.Pointer[x509.CertPool]) { annexes.Delete(key) }, key)
}

// annexOf returns the annex of a configuration, which is empty unless that comes from [Files].
func annexOf(cfg *tls.Config) annex {
	for _, cas := range []*x509.CertPool{cfg.ClientCAs, cfg.RootCAs} {
		if a, ok := annexes.Load(weak.Make(cas)); ok {
			return a.(annex)
		}
	}
	return annex{}
}

// concerns returns what is wrong with the files at present.
func (a annex) concerns() []concern.Concern {
	if a.problems == nil {
		return nil
	}
	return *a.problems.Load()
}
