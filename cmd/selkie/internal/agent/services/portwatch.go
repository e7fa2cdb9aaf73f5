package services

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/ports"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/servicetag"
)

const (
	// lookInterval is how often the kernel is asked while the agent has an instance.
	lookInterval = time.Second
	// lookPause is the least time between two looks, however often the instances change.
	lookPause = 100 * time.Millisecond
)

// A portWatcher tells the announcer to which instances callers cannot connect. It watches those of
// all sources with one query. Any goroutine may call it.
type portWatcher struct {
	announcer *announcer
	system    ports.System // Nothing is watched if system is nil.
	checked   func() map[instanceKey]bool
	forwarded []uint16 // These ports are not watched.
	log       *slog.Logger

	stop    context.CancelFunc
	running sync.WaitGroup

	// looking is held for a whole look, and guards the fields below.
	looking sync.Mutex
	// histories has the instances of the latest look, so their limits are its limit.
	histories map[instanceKey]ports.History
	isBlind   bool // The latest query has failed.
	file      *listenerFile
}

func newPortWatcher(a *announcer, checked func() map[instanceKey]bool, cfg Config) *portWatcher {
	w := &portWatcher{
		announcer: a,
		system:    cfg.Ports,
		checked:   checked,
		forwarded: cfg.ForwardedPorts,
		log:       cfg.Log,
		stop:      func() {},
		histories: make(map[instanceKey]ports.History),
		file:      openListenerFile(cfg.StandbyDir, cfg.Log),
	}
	for _, saved := range w.file.saved {
		if s, ok := saved.Service(); ok {
			w.inherit(keyOf(s), saved)
		}
	}
	return w
}

// start watches until close. self returns the member's IP address, which can change.
func (w *portWatcher) start(self func() netip.Addr) {
	ctx, stop := context.WithCancel(context.Background())
	w.stop = stop
	w.running.Go(func() {
		for ctx.Err() == nil {
			var due <-chan time.Time
			if w.look(ctx, self()) {
				due = time.After(lookInterval)
			}
			_ = chans.Sleep(ctx, lookPause) // The loop ends with ctx.
			select {
			case <-due:
			case <-w.announcer.changed:
			case <-ctx.Done():
			}
		}
	})
}

// look judges all instances once. It reports whether another look can find something new even if
// the instances do not change.
func (w *portWatcher) look(ctx context.Context, self netip.Addr) (mustRepeat bool) {
	if w.system == nil {
		return false
	}
	w.looking.Lock()
	defer w.looking.Unlock()
	servers := w.servers(self)
	next, err := w.judge(ctx, servers)
	if errors.Is(err, errors.ErrUnsupported) || ctx.Err() != nil {
		return false
	}
	if err != nil && !w.isBlind {
		w.log.Warn("the kernel does not say which ports are open, so services are listed even if callers cannot connect", "error", err)
	}
	w.isBlind = err != nil
	failures := make(map[instanceKey]string)
	listening := make(map[instanceKey]bool)
	for key, history := range next {
		listening[key] = history.HasListened && history.Fault == ports.None && !w.isBlind
		if history.Fault != ports.None {
			failures[key] = history.Fault.Failure()
		}
		if history.Fault != w.histories[key].Fault && !w.isBlind {
			w.logChange(key.name, servers[key].Addr, history)
		}
	}
	w.histories = next
	w.announcer.setPorts(failures, listening)
	w.file.save(w.listeners())
	return len(servers) > 0
}

// listeners returns the configured instances that have had a server. The others come and go with
// the programs that name them.
func (w *portWatcher) listeners() (all []Saved) {
	for _, s := range w.announcer.servicesOf(configured) {
		if h := w.histories[keyOf(s)]; h.HasListened {
			all = append(all, Saved{Name: s.Name, Addr: servicetag.Format(s.Addr, ""), HasListened: true, IsUDP: h.IsUDP})
		}
	}
	slices.SortFunc(all, func(a, b Saved) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Addr, b.Addr)) })
	return all
}

// servers returns the instances to watch.
func (w *portWatcher) servers(self netip.Addr) map[instanceKey]ports.Server {
	checked := w.checked()
	servers := make(map[instanceKey]ports.Server)
	for _, key := range w.announcer.instances() {
		at := key.addr
		if !at.Addr().IsValid() {
			at = netip.AddrPortFrom(self, at.Port())
		}
		if !slices.Contains(w.forwarded, at.Port()) {
			servers[key] = ports.Server{Addr: at, HasCheck: checked[key]}
		}
	}
	return servers
}

// judge returns the next history of each server. With an error, these have no fault, because a
// server that has returned would otherwise stay hidden.
func (w *portWatcher) judge(ctx context.Context, servers map[instanceKey]ports.Server) (map[instanceKey]ports.History, error) {
	next := make(map[instanceKey]ports.History, len(servers))
	if len(servers) == 0 {
		return next, nil
	}
	wanted := make(map[uint16]bool)
	for key, server := range servers {
		wanted[server.Addr.Port()] = true
		next[key] = ports.History{HasListened: w.histories[key].HasListened, IsUDP: w.histories[key].IsUDP}
	}
	sockets, err := w.system.Sockets(wanted)
	if err != nil {
		return next, err
	}
	// A firewall can delay each test connection until its timeout, so they run side by side.
	keys := slices.Collect(maps.Keys(servers))
	results := make([]ports.History, len(keys))
	var judging sync.WaitGroup
	for i, key := range keys {
		judging.Go(func() { results[i] = w.histories[key].Next(ctx, servers[key], sockets, w.system) })
	}
	judging.Wait()
	for i, key := range keys {
		next[key] = results[i]
	}
	return next, nil
}

func (w *portWatcher) logChange(name string, at netip.AddrPort, h ports.History) {
	switch h.Fault {
	case ports.None:
		w.log.Info("service is no longer withheld for a closed port", "service", name, "addr", at.String())
	case ports.Stopped:
		w.log.Warn("service gets no calls, because its server no longer listens: "+
			"start it, or set --forwarded-port if a firewall or a proxy now passes callers on", "service", name, "addr", at.String())
	case ports.OnlyLoopback, ports.OtherAddress:
		w.log.Warn("service gets no calls, because its server does not listen at the announced address: "+
			"make it listen there, or set --forwarded-port if a firewall or a proxy passes callers on",
			"service", name, "addr", at.String(), "listens", h.Elsewhere)
	}
}

func (w *portWatcher) historyOf(key instanceKey) ports.History {
	w.looking.Lock()
	defer w.looking.Unlock()
	return w.histories[key]
}

// inherit takes what the process before a restart knew. It must precede the first look.
func (w *portWatcher) inherit(key instanceKey, saved Saved) {
	w.looking.Lock()
	defer w.looking.Unlock()
	if saved.HasListened {
		w.histories[key] = ports.History{HasListened: true, IsUDP: saved.IsUDP}
	}
}

func (w *portWatcher) close() {
	w.stop()
	w.running.Wait()
}
