package services

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/api/server"
	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/swim"
)

// An offerer is the subset of a node's methods that an announcer uses.
type offerer interface {
	SetServices([]selkie.Service) error
}

// An announcer publishes the configured, registered and leased services, and marks drained ones. It
// is safe for concurrent use.
type announcer struct {
	log *slog.Logger
	// changed gets a value when a source has new services.
	changed chan struct{}
	// standbys has the labels with which instances have contended for a lease.
	standbys *standbyFile

	mu        sync.Mutex
	node      offerer // node is nil before the node has started.
	sources   [numSources][]selkie.Service
	drains    map[string]string       // drains has the reason for each drained service.
	followers map[instanceKey]bool    // These configured or registered instances are offered only with a lease.
	bindings  map[instanceKey]binding // These instances are followers by their settings.
	marks     map[markKey]int         // marks counts the waiting requests behind each mark.
	claimed   []string                // Recent requests for leases named these services, so they can be drained in advance.
	announced []selkie.Service
	isPartial bool // Some services did not fit into the tags.

	unreachable map[instanceKey]string // It says why callers cannot connect to an instance.
	listening   map[instanceKey]bool   // Callers are known to reach the servers of these instances.
}

// A source is where services come from. If several sources have the same instance, the first wins,
// but the instance still gets the fencing token of its lease, and is drained while the holder of
// that lease gives way.
type source int

const (
	configured source = iota
	registered
	leased // A leased service is offered while a lease is held.
	numSources
)

func newAnnouncer(drains map[string]string, log *slog.Logger) *announcer {
	a := &announcer{
		log:      log,
		standbys: openStandbyFile("", log),
		changed:  make(chan struct{}, 1),
		drains:   make(map[string]string),
		marks:    make(map[markKey]int),
	}
	maps.Copy(a.drains, drains)
	return a
}

// attach announces the services that were collected before the node started.
func (a *announcer) attach(node offerer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.node = node
	a.publishWhatFits()
}

// replace replaces the services of a source. After an error nothing has changed.
func (a *announcer) replace(from source, services []selkie.Service) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.replaceLocked(from, services)
}

// configure is replace for the configured services, with their bindings.
func (a *announcer) configure(services []selkie.Service, bindings map[instanceKey]binding) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.bindings
	a.bindings = bindings
	err := a.replaceLocked(configured, services)
	if err != nil {
		a.bindings = before
	}
	return err
}

func (a *announcer) replaceLocked(from source, services []selkie.Service) error {
	before := a.sources[from]
	a.sources[from] = services
	if err := a.publish(a.merged()); err != nil {
		a.sources[from] = before
		return err
	}
	a.isPartial = false
	chans.Signal(a.changed)
	return nil
}

// update replaces the services of a source after a change of health, which cannot be refused. It
// reports whether all fit.
func (a *announcer) update(from source, services []selkie.Service) (isWhole bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sources[from] = services
	a.publishWhatFits()
	chans.Signal(a.changed)
	return !a.isPartial
}

// setPorts replaces the findings of the watcher. Each failure says why callers cannot connect, and
// applies unless its instance has another failure.
func (a *announcer) setPorts(failures map[instanceKey]string, listening map[instanceKey]bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !maps.Equal(failures, a.unreachable) || !maps.Equal(listening, a.listening) {
		a.unreachable = failures
		a.listening = listening
		a.publishWhatFits()
	}
}

// portFailures returns why callers cannot connect to some instances. The map never changes.
func (a *announcer) portFailures() map[instanceKey]string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.unreachable
}

// instances returns those of all sources and marks. One that is in several sources appears for each.
func (a *announcer) instances() (all []instanceKey) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range append(slices.Concat(a.sources[:]...), a.onlyMarked()...) {
		all = append(all, keyOf(s))
	}
	return all
}

// drain drains all instances of a service, including later ones.
func (a *announcer) drain(name, reason string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, isDrained := a.drains[name]; !isDrained {
		if err := a.checkOffered(name); err != nil {
			return err
		}
		if len(a.drains) >= maxServices {
			return server.Conflict(fmt.Errorf("%d services are drained already: resume those that are gone", maxServices))
		}
	}
	a.drains[name] = reason
	a.publishWhatFits()
	return nil
}

// isDrained reports whether a service is drained. It fails for one that is neither drained nor
// offered.
func (a *announcer) isDrained(name string) (bool, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, isDrained := a.drains[name]; isDrained {
		return true, nil
	}
	return false, a.checkOffered(name)
}

func (a *announcer) hasDrain(services []selkie.Service) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(services, func(s selkie.Service) bool {
		_, isDrained := a.drains[s.Name]
		return isDrained
	})
}

// isLeased reports whether a lease that names an instance is held here.
func (a *announcer) isLeased(key instanceKey) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.sources[leased], func(s selkie.Service) bool { return keyOf(s) == key })
}

// followsLease reports whether an instance gets calls only while its lease is held here.
func (a *announcer) followsLease(key instanceKey) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.bindings[key] != unbound || a.followers[key]
}

// follow records the services in a request for a lease. If such a service is also configured or
// registered, it keeps its check, and from now on is offered only while the lease is held. It
// reports whether that is new for one of them.
func (a *announcer) follow(claimed []selkie.Service) (isNew bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range claimed {
		if !slices.Contains(a.claimed, s.Name) {
			a.claimed = append(a.claimed[max(0, len(a.claimed)-maxServices):], s.Name)
		}
	}
	followers := make(map[instanceKey]bool)
	for _, s := range slices.Concat(a.sources[configured], a.sources[registered]) {
		key := keyOf(s)
		if a.followers[key] || slices.ContainsFunc(claimed, func(c selkie.Service) bool { return keyOf(c) == key }) {
			followers[key] = true
			if !a.followers[key] {
				isNew = true
				a.log.Info("a service now follows a lease, and is offered only while that is held here", "service", s.Name, "port", s.Addr.Port())
			}
		}
	}
	if !maps.Equal(followers, a.followers) {
		a.followers = followers
		a.publishWhatFits()
	}
	return isNew
}

// ownAmong returns the configured or registered instances that a claim names, with their labels.
func (a *announcer) ownAmong(claimed []selkie.Service) (found []selkie.Service) {
	a.mu.Lock()
	defer a.mu.Unlock()
	own := slices.Concat(a.sources[configured], a.sources[registered])
	for _, c := range claimed {
		if i := slices.IndexFunc(own, func(s selkie.Service) bool { return keyOf(s) == keyOf(c) }); i >= 0 {
			found = append(found, own[i])
		}
	}
	return found
}

func (a *announcer) checkOffered(name string) error {
	if !slices.Contains(a.claimed, name) && !slices.ContainsFunc(slices.Concat(a.sources[:]...), func(s selkie.Service) bool { return s.Name == name }) {
		return server.Conflict(fmt.Errorf("this agent has no configured or registered service %s", name))
	}
	return nil
}

func (a *announcer) resume(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.drains, name)
	a.publishWhatFits()
}

// services returns all services, including those that the node does not announce.
func (a *announcer) services() []selkie.Service {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.merged()
}

// unseen returns warnings that the member's tags cannot show: a drained service has no instance or
// its holder is shutting down, or the tags are full.
func (a *announcer) unseen() (all []api.Warning) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(a.drains)) {
		if a.checkOffered(name) != nil {
			all = append(all, api.Warning{Kind: api.WarningDrains, Text: "the service " + name + " has no instance, and is still " + servicetag.DrainFailure(a.drains[name])})
		}
		givesWay := func(s selkie.Service) bool { return s.Name == name && s.Failure == servicetag.GivingWay }
		if slices.ContainsFunc(a.sources[leased], givesWay) {
			all = append(all, api.HandoverWarning(name))
		}
	}
	if a.isPartial {
		all = append(all, api.Warning{Kind: api.WarningServices, Text: "some services of this agent are not announced, because its tags are full"})
	}
	return all
}

// servicesOf returns the services of a source without marking the drained ones.
func (a *announcer) servicesOf(from source) []selkie.Service {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sources[from]
}

// An instanceKey identifies an instance. addr has only a port if the instance uses this member's IP
// address.
type instanceKey struct {
	name string
	addr netip.AddrPort
}

func keyOf(s selkie.Service) instanceKey {
	ip := s.Addr.Addr().Unmap()
	if ip.IsUnspecified() {
		ip = netip.Addr{}
	}
	return instanceKey{s.Name, netip.AddrPortFrom(ip, s.Addr.Port())}
}

func (a *announcer) merged() (all []selkie.Service) {
	seen := make(map[instanceKey]bool)
	held := make(map[instanceKey]selkie.Service)
	for _, s := range a.sources[leased] {
		if s.Token > held[keyOf(s)].Token {
			held[keyOf(s)] = s
		}
	}
	offered := slices.Concat(a.sources[:]...)
	for i, s := range slices.Concat(offered, a.onlyMarked()) {
		s.Token = held[keyOf(s)].Token
		if isConfigured := i < len(a.sources[configured]); isConfigured && s.Token != 0 {
			s.Failure = strings.TrimPrefix(s.Failure, servicetag.StandbyPrefix) // A holder is no standby.
		}
		s.Failure = cmp.Or(held[keyOf(s)].Failure, s.Failure)
		switch bound, status := a.bindings[keyOf(s)], a.standbyStatus(s); {
		case s.Token != 0:
		case bound == alwaysRuns && s.Failure != "" && s.Failure != notChecked:
			s.Failure = servicetag.UnfitPrefix + s.Failure // It gets no calls, but every member can show it.
		case status != "":
			s.Failure = status
		case bound != unbound || a.followers[keyOf(s)] || i >= len(offered):
			continue
		default:
			s.LeaseLabels = a.standbys.leaseLabels(s)
		}
		s.Failure = cmp.Or(s.Failure, a.unreachable[keyOf(s)])
		if reason, isDrained := a.drains[s.Name]; isDrained {
			s.Failure = servicetag.DrainFailure(reason)
		}
		if !seen[keyOf(s)] {
			seen[keyOf(s)] = true
			all = append(all, s)
		}
	}
	return all
}

func (a *announcer) publish(services []selkie.Service) error {
	if a.node == nil || len(services)+len(a.announced) == 0 { // With foca's wire format, a node refuses even an empty list.
		return nil
	}
	err := a.node.SetServices(services)
	if err == nil {
		a.announced = services
	}
	return err
}

// publishWhatFits leaves out services if the tags are full, because other members must not go on
// using a failing service. It ignores other errors, which mean that the node has left.
func (a *announcer) publishWhatFits() {
	err := a.publish(a.merged())
	if errors.Is(err, swim.ErrTooBig) {
		err = a.publish(withShortFailures(a.merged()))
	}
	isPartial := errors.Is(err, swim.ErrTooBig)
	if isPartial && !a.isPartial {
		a.log.Error("services withdrawn: their failures do not fit into the tags", "error", err)
	}
	if a.isPartial = isPartial; !isPartial {
		return
	}
	healthy := slices.DeleteFunc(a.merged(), func(s selkie.Service) bool { return s.Failure != "" })
	if a.publish(healthy) != nil {
		_ = a.publish(slices.DeleteFunc(healthy, func(s selkie.Service) bool { return !slices.Contains(a.announced, s) })) // These have fitted before.
	}
}

// withShortFailures truncates the failure messages, so that as many instances as possible fit into
// the tags.
func withShortFailures(services []selkie.Service) []selkie.Service {
	for i, s := range services {
		services[i].Failure = fmt.Sprintf("%.20s", s.Failure)
	}
	return services
}

// addTo adds the services to a node's initial tags, so that no member sees the node without its
// services. If they might exceed the metadata limit, it returns tags unchanged, and attach
// announces the services later.
func (a *announcer) addTo(tags map[string]string, name string) map[string]string {
	const overhead = 8 // These are the extra bytes of the name, and of each tag.
	var offers []servicetag.Offer
	for _, s := range a.services() {
		offers = append(offers, servicetag.Offer(s))
	}
	all := make(map[string]string)
	maps.Copy(all, tags)
	maps.Copy(all, servicetag.Tags(offers))
	size := len(name) + overhead
	for key, value := range all {
		size += len(key) + len(value) + overhead
	}
	if len(offers) == 0 || size > selkie.MaxMetadata {
		return tags
	}
	return all
}
