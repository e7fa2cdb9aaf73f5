package tcp

import (
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/concern"
	"github.com/selkie-go/selkie/internal/pemfile"
	"github.com/selkie-go/selkie/internal/tcplink"
)

// faults are the latest handshakes that failed because of a certificate, and the certificates of
// others that will fail soon or break a standard. Its methods may be called concurrently.
type faults struct {
	mu       sync.Mutex
	known    []fault // the oldest first
	doubtful []concern.Concern
}

type fault struct {
	with       netip.AddrPort // without a port if it has called us
	why        tcplink.Refusal
	last       time.Time
	isRepaired bool // a member on the host was admitted since then
}

const (
	// maxFaults bounds faults.known: anybody can cause one.
	maxFaults = 16
	// faultMemory is how long a fault stays. A node that looks for a cluster asks at least every
	// two minutes.
	faultMemory = 5 * time.Minute
	// repairedMemory is how long one stays that seems repaired.
	repairedMemory = 10 * time.Second
	// maxNamed is how many of each list are named.
	maxNamed = 4
)

// addTheirs records that we have refused a certificate, and returns the error for that.
func (f *faults) addTheirs(with netip.AddrPort, err error, now time.Time) error {
	return f.add(with, tcplink.Refusal(prefixed("has a certificate ", describe(err, now))))
}

// addOurs records that our certificate was refused, and returns the error for that.
func (f *faults) addOurs(with netip.AddrPort, why cause) error {
	c := why.concern()
	return f.add(with, tcplink.Refusal(concern.OwnCertificate(c.Kind).With("refuses our certificate: "+c.Text)))
}

func (f *faults) add(with netip.AddrPort, why tcplink.Refusal) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.known = slices.DeleteFunc(f.known, func(o fault) bool {
		isSame := o.why == why && o.with.Addr() == with.Addr() && (o.with == with || o.with.Port() == 0 || with.Port() == 0)
		if isSame && with.Port() == 0 {
			with = o.with
		}
		return isSame
	})
	f.known = append(slices.Delete(f.known, 0, max(0, len(f.known)-maxFaults+1)), fault{with: with, why: why, last: time.Now()})
	return why
}

func (f *faults) noteSuccess(host netip.Addr) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range f.known {
		f.known[i].isRepaired = f.known[i].isRepaired || f.known[i].with.Addr() == host
	}
}

// noteDoubtful looks at the certificates of open connections.
func (f *faults) noteDoubtful(conns []*packets) {
	var concerns, irregular []concern.Concern
	for _, p := range conns {
		pass := p.pass.Load()
		if c, now := pass.limit, pass.by.now(); p.peer != p.self && now.Before(c.NotAfter) && pemfile.IsExpiring(c, now) {
			concerns = append(concerns, prefixed(p.peer.String()+" has a certificate ", expiring(c)))
		}
		if text := irregularity(pass.theirs, pass.by.cfg.ServerName); text != "" && p.peer != p.self {
			irregular = append(irregular, concern.IrregularCertificate.With(p.peer.String()+" has a certificate "+text))
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.doubtful = append(first(concerns), first(irregular)...)
}

func (f *faults) concerns() (concerns []concern.Concern) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.known = slices.DeleteFunc(f.known, func(o fault) bool {
		return time.Since(o.last) > faultMemory || o.isRepaired && time.Since(o.last) > repairedMemory
	})
	for _, o := range f.known {
		who := o.with.String()
		if o.with.Port() == 0 {
			who = o.with.Addr().String()
		}
		concerns = append(concerns, o.why.With(who+" "+o.why.Text))
	}
	return append(first(concerns), f.doubtful...)
}

// first returns a few concerns, in an order that does not change.
func first(concerns []concern.Concern) []concern.Concern {
	slices.SortFunc(concerns, func(a, b concern.Concern) int { return strings.Compare(a.Text, b.Text) })
	concerns = slices.Compact(concerns)
	if len(concerns) > maxNamed {
		return append(concerns[:maxNamed], concern.Certificate.With("and others"))
	}
	return concerns
}
