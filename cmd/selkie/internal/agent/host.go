package agent

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/localaddr"
	"github.com/selkie-go/selkie/internal/openfiles"
)

const hostInterval = 5 * time.Second

// A hostWatcher notices when a running agent loses its IP address or its socket file, or runs out
// of file descriptors.
type hostWatcher struct {
	machine localaddr.Machine
	log     *slog.Logger
	started *plan
	// renewSocket opens the admin socket again if its file is gone.
	renewSocket func(context.Context)

	moved chan move // moved gets one value if the agent has to start again.
	files atomic.Pointer[client.Problem]
}

// A move records that a setting such as --bind now resolves to a different IP address.
type move struct {
	setting  string
	from, to netip.Addr
}

func newHostWatcher(started *plan, log *slog.Logger, renewSocket func(context.Context)) *hostWatcher {
	return &hostWatcher{machine: localaddr.This(), log: log, started: started, renewSocket: renewSocket, moved: make(chan move, 1)}
}

// run returns when the context ends, or the agent has to start again.
func (w *hostWatcher) run(ctx context.Context) {
	ticks := time.NewTicker(hostInterval)
	defer ticks.Stop()
	for chans.Await(ctx, ticks.C) == nil {
		w.noteFiles(openfiles.AreExhausted())
		w.renewSocket(ctx)
		if m, isDue := w.findMove(ctx); isDue {
			w.moved <- m
			return
		}
	}
}

// findMove reports whether a socket is bound to an address that is gone, and a new process would
// find exactly one address for each setting. Until then the agent stays, because the old address
// may return, and an agent that finds several exits with a code after which it is not restarted.
func (w *hostWatcher) findMove(ctx context.Context) (m move, isDue bool) {
	p, s := w.started, w.started.set
	hasLostBind := !w.machine.Has(p.bind.Addr())
	hasLostDNS := p.dns.IsValid() && !w.machine.Has(p.dns.Addr())
	if !hasLostBind && !hasLostDNS {
		return m, false
	}
	bind, isFound := w.resolve(ctx, s.bind, p.bind.Addr())
	if !isFound {
		return m, false
	}
	m = move{s.called("bind"), p.bind.Addr(), bind.Addr()}
	if p.node.Advertise != "" {
		// The port is of no interest, but must not be 0.
		if _, err := w.machine.Advertise(ctx, s.advertise, netip.AddrPortFrom(bind.Addr(), DefaultPort)); err != nil {
			return m, false
		}
	}
	if p.dns.IsValid() {
		dns, isFound := w.resolve(ctx, s.dns.addr, p.dns.Addr())
		if !isFound {
			return m, false
		}
		if !hasLostBind {
			m = move{s.called("dns"), p.dns.Addr(), dns.Addr()}
		}
	}
	return m, m.to != m.from
}

// resolve returns the local address that a setting resolves to now. It must be in the same IP
// family as former, because an interface keeps its IPv6 address while it waits for DHCP.
func (w *hostWatcher) resolve(ctx context.Context, setting string, former netip.Addr) (at netip.AddrPort, isFound bool) {
	at, err := w.machine.Bind(ctx, setting)
	return at, err == nil && at.Addr().Is4() == former.Is4() && w.machine.Has(at.Addr())
}

func (w *hostWatcher) noteFiles(areExhausted bool) {
	switch {
	case !areExhausted:
		w.files.Store(nil)
	case w.files.Load() == nil:
		w.log.Warn(openfiles.Advice, "problem", api.ProblemFiles)
		w.files.Store(&client.Problem{Kind: api.ProblemFiles, Since: time.Now(), Text: openfiles.Advice})
	}
}

// problems reports a problem if the process is out of file descriptors. The watcher may be nil.
func (w *hostWatcher) problems() []client.Problem {
	if w == nil {
		return nil
	}
	if p := w.files.Load(); p != nil {
		return []client.Problem{*p}
	}
	return nil
}
