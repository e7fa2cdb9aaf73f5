package discovery

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/selkie-go/selkie/internal/chans"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/internal/node/identity"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/internal/node/problem"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/swim"
)

// ErrNoSeed means that no seed has answered.
var ErrNoSeed = errors.New("selkie: no seed answered")

// Finder finds members to join. It asks the sources of seeds, looks up the names that they return,
// and asks which member is at each address. The loop owns the fields. It calls all methods that do not
// wait for an answer.
type Finder struct {
	cfg      Config
	loop     *loop.Loop
	core     loop.Core
	out      *swim.Outbox[swim.ID]
	requests *peer.Client

	sources   []*source
	answered  chan struct{} // closed when the first member was heard
	heard     bool          // a member was heard
	coreSeeds []swim.ID     // coreSeeds has the seeds that were last given to the core.
	repeats   problem.ErrorLog
}

// A Source finds the addresses of members. It has the fields of the public type SeedSource.
type Source struct {
	Name string
	Find func(ctx context.Context) ([]string, error)
}

// A Config configures a finder.
type Config struct {
	Loop        *loop.Loop // The loop must already have its core.
	Client      *peer.Client
	Problems    *problem.List
	Credentials *identity.Credentials
	IsOnAll     bool // The transport is bound to all addresses of the machine.
	IsStrict    bool // The node starts a cluster only if its seeds prove that none exists.

	// HasMaps reports whether the node has copied the cluster's replicated maps or started a new cluster. Until then, seeds are
	// queried even after one has answered. Any goroutine may call it.
	HasMaps func() bool
	// WasOurs reports whether this process has used the given generation. WasOurs, Found and FoundOwn are called on the loop.
	WasOurs func(generation uint64) bool
	// Found is called for each member that answers at a seed address.
	Found func(seed netip.AddrPort, member swim.ID)
	// FoundOwn is called when a seed resolves to this node's own address.
	FoundOwn func()
}

// NewFinder returns a finder without seeds.
func NewFinder(cfg Config) *Finder {
	l := cfg.Loop
	return &Finder{
		cfg: cfg, loop: l, core: l.Core(), out: l.Outbox(), requests: cfg.Client,
		answered: make(chan struct{}), repeats: make(problem.ErrorLog),
	}
}

// ValidateSeeds returns the error that SetSeeds would return.
func ValidateSeeds(seeds []string, sources []Source, isStrict bool) error {
	_, err := sourcesOf(seeds, sources, isStrict)
	return err
}

// Start begins to ask the first seeds and sources, which must be valid. It has to be called before the loop runs, or
// the node would conclude that it has no seeds.
func (d *Finder) Start(seeds []string, sources []Source) {
	first, _ := sourcesOf(seeds, sources, d.cfg.IsStrict)
	d.useSources(first)
}

// SetSeeds replaces the seeds and sources, or changes nothing if one of them is invalid.
func (d *Finder) SetSeeds(seeds []string, sources []Source) error {
	next, err := sourcesOf(seeds, sources, d.cfg.IsStrict)
	if err != nil {
		return fmt.Errorf("selkie: %w", err)
	}
	return d.loop.Do(func() {
		d.dropSources(d.lasting())
		d.useSources(next)
		d.CheckSeeds()
	})
}

// A source is asked again after firstRetry until it leads to a member, and then ever later, up to
// maxRetry. After that it is asked every refreshEvery, because names move.
const (
	firstRetry    = time.Second
	maxRetry      = time.Minute
	refreshEvery  = 5 * time.Minute
	lookupTimeout = time.Minute // for one answer
)

// An address that has not answered is asked again after firstSeedRetry, and after twice that time also over a stream. The
// interval grows up to maxRetry, or to maxJoinRetry while a call of Join or a strict bootstrap waits.
const (
	firstSeedRetry = 100 * time.Millisecond // A seed that restarts with us must be found within our grace period.
	maxJoinRetry   = 4 * time.Second
)

// sourcesOf checks seeds and sources. A seed becomes a source that always returns it.
func sourcesOf(seeds []string, sources []Source, isStrict bool) ([]*source, error) {
	// A list of only empty seeds is refused below, because it may come from a variable that is not set.
	if given := slices.DeleteFunc(slices.Clone(seeds), isBlank); len(given)+len(sources) > 0 {
		seeds = given
	}
	if isStrict && len(seeds) > seedset.MaxSeeds {
		return nil, fmt.Errorf("Seeds: a strict bootstrap has to ask all seeds, and allows at most %d", seedset.MaxSeeds)
	}
	var all []*source
	for _, seed := range seeds {
		// An invalid host name is treated like a failed lookup, so that it does not stop the other seeds.
		if _, err := input.ParseSeed(seed); err != nil && !errors.Is(err, input.ErrName) {
			return nil, fmt.Errorf("Seeds: %w", err)
		}
	}
	for _, seed := range seedset.Sample(seeds, seedset.MaxSeeds) {
		all = append(all, newSource(fixedSource(seed)))
	}
	for _, s := range sources {
		if s.Name == "" || s.Find == nil {
			return nil, fmt.Errorf("Sources: source %q needs Name and Find", s.Name)
		}
		all = append(all, newSource(s))
	}
	return all, nil
}

func isBlank(seed string) bool { return strings.TrimSpace(seed) == "" }

func fixedSource(seed string) Source {
	return Source{Name: seed, Find: func(context.Context) ([]string, error) { return []string{seed}, nil }}
}

// useSources begins to ask sources.
func (d *Finder) useSources(sources []*source) {
	for _, s := range sources {
		s.ctx, s.end = context.WithCancel(d.loop.Context())
		s.askNow = make(chan struct{}, 1)
		s.Since = d.loop.Clock()
		d.sources = append(d.sources, s)
		d.loop.Go(func() { d.askSource(s) })
		d.loop.Go(func() { d.awaitSeed(s) })
	}
}

// dropSources stops asking sources.
func (d *Finder) dropSources(sources []*source) {
	for _, s := range sources {
		s.end()
	}
	d.sources = slices.DeleteFunc(d.sources, func(s *source) bool { return slices.Contains(sources, s) })
	d.updateSeeds()
}

// during runs f on the loop if a source is still in use. Any goroutine may call it.
func (d *Finder) during(s *source, f func()) {
	d.loop.DoIfOpen(func() {
		if s.ctx.Err() == nil {
			f()
		}
	})
}

// askSource asks a source as long as it is in use, on a goroutine of its own.
func (d *Finder) askSource(s *source) {
	for wait := firstRetry; ; {
		ctx, cancel := context.WithTimeout(s.ctx, lookupTimeout)
		found, err := s.find(ctx)
		cancel()
		d.during(s, func() {
			if err == nil && len(found) == 0 {
				d.logSeed(s, "seed source failed", s.Name, seedset.ErrEmpty)
			} else {
				d.logSeed(s, "seed source failed", s.Name, err)
			}
			for _, h := range s.TakeNames(found, err, d.loop.Clock(), d.isNameAccountedFor) {
				d.loop.Go(func() { d.lookUp(s, h) })
			}
			d.update(s)
			if d.isBootstrapping() { // A cached answer may hide our own address, or list members that are gone.
				wait = min(wait, maxJoinRetry)
			} else if d.isUseful(s) {
				wait = refreshEvery
			}
		})
		select {
		case <-time.After(wait + rand.N(wait/4)): // not all members at the same moment
			wait = min(2*wait, maxRetry)
		case <-s.askNow:
			wait = firstRetry
		case <-s.ctx.Done():
			return
		}
	}
}

// isUseful reports whether an address of a source leads to an active member.
func (d *Finder) isUseful(s *source) bool { return slices.ContainsFunc(s.Others(), d.isFound) }

// isFound reports whether an address leads to an active member. Members of the saved state do not
// count before one was heard.
func (d *Finder) isFound(c *seedset.Contact) bool {
	at := c.ID.Addr()
	if c.IsService() {
		at = c.Member.Addr()
	}
	return d.hasMemberAt(at)
}

func (d *Finder) hasMemberAt(at swim.Addr) bool { return d.loop.IsActiveAt(at) && d.heard }

// lookUp finds the addresses of a host, and begins to ask each address that leads to no member yet. It
// has a goroutine of its own.
func (d *Finder) lookUp(s *source, h *seedset.Host) {
	ctx, cancel := context.WithTimeout(s.ctx, lookupTimeout)
	defer cancel()
	ids, listsSelf, err := d.addresses(ctx, h.Name)
	d.during(s, func() {
		if !slices.Contains(s.Hosts, h) {
			return // the source has dropped it meanwhile
		}
		d.logSeed(s, "seed not found", h.Name, err)
		setOf(d.sources).TakeAddresses(h, ids, err, d.loop.Clock(), d.isAccountedFor)
		h.ListsSelf = listsSelf
		if listsSelf && !d.heard {
			d.cfg.FoundOwn()
		}
		for _, c := range h.Contacts {
			if !c.IsAsked && !c.IsSelf && (s.joining != nil || !d.isFound(c)) {
				d.ask(s, c)
			}
		}
		d.update(s)
	})
}

// ask begins to ask which member is at an address. It ends when that member is active. Outside Join it
// also ends when any member was heard, and the maps are complete.
func (d *Finder) ask(s *source, c *seedset.Contact) {
	c.IsBeyondLoopback = isLoopback(d.core.Self().ID) && !isLoopback(c.ID)
	if d.loop.Wire().Foreign() {
		if err := d.core.Announce(c.ID, d.out); errors.Is(err, swim.ErrEncode) {
			c.Answer(err)
		}
		return
	}
	c.IsAsked = true
	d.loop.Go(func() {
		var ways sync.WaitGroup
		ways.Go(func() { d.askByDatagram(s, c) })
		if d.requests.Streams() != nil {
			ways.Go(func() { d.askByStreams(s, c) })
		}
		ways.Wait()
		d.during(s, func() { c.IsAsked = false })
	})
}

func isLoopback(id swim.ID) bool { return id.Addr().AddrPort().Addr().IsLoopback() }

// round returns a context that ends when an address may be asked again.
func (s *source) round(wait time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(s.ctx, wait+rand.N(wait/4))
}

// later returns the length of the round that follows.
func (d *Finder) later(s *source, wait time.Duration) time.Duration {
	if s.joining != nil || d.isBootstrapping() {
		return min(2*wait, maxJoinRetry)
	}
	return min(2*wait, maxRetry)
}

// wait waits for the end of a round, and reports whether to ask the address again.
func (d *Finder) wait(s *source, c *seedset.Contact, round context.Context) (open bool) {
	answered := d.answered
	if s.joining != nil || !d.cfg.HasMaps() {
		answered = nil // An answer from another member may be of no use, so it does not end the round.
	}
	select {
	case <-round.Done():
	case <-answered:
	}
	d.during(s, func() {
		open = !c.IsGone && !c.IsSelf && (s.joining != nil || !d.heard || !d.cfg.HasMaps()) && (c.Member == (swim.ID{}) || !d.isFound(c))
	})
	return open
}

// askByDatagram asks an address in datagrams, again and again. An answer ends a request but not the asking, because
// the member may still fail to let us in.
func (d *Finder) askByDatagram(s *source, c *seedset.Contact) {
	schedule := d.schedule(s, c)
	for {
		answer, err := d.requests.Repeat(s.ctx, c.ID, schedule, func(number uint64) error {
			d.requests.Send(link.KindWho, c.ID, binary.BigEndian.AppendUint64(nil, number))
			return nil
		})
		if err != nil {
			return
		}
		d.during(s, func() { d.handleAnswer(s, c, answer.From) })
	}
}

// schedule returns the rounds in which an address is asked by datagrams. Each range over it continues after the
// round in which the last one ended.
func (d *Finder) schedule(s *source, c *seedset.Contact) peer.Schedule {
	wait := firstSeedRetry
	var end time.Time // end is when the current round ends. It is zero before the first round.
	return func(yield func(time.Duration) bool) {
		for {
			if !end.IsZero() {
				round, cancel := context.WithDeadline(s.ctx, end)
				isOpen := d.wait(s, c, round)
				cancel()
				if !isOpen {
					return
				}
				wait = max(d.later(s, wait), d.requests.RoundTrips().RetryAfter(c.ID))
			}
			end = time.Now().Add(wait + rand.N(wait/4))
			if !yield(time.Until(end)) {
				return
			}
		}
	}
}

// handleAnswer notes which member answered at an address, and asks it to let us in.
func (d *Finder) handleAnswer(s *source, c *seedset.Contact, member swim.ID) {
	self := d.core.Self().ID
	// A member with our address but a generation that we never used is a second process advertising the same address.
	c.Member = member
	c.IsSelf = member.Addr() == self.Addr() && d.cfg.WasOurs(member.Generation())
	c.Answer(nil) // An earlier refusal no longer shows that nobody runs at the address.
	if !c.IsSelf {
		d.cfg.Found(c.ID.Addr().AddrPort(), member)
	}
	isLate := d.core.Reading() && d.loop.IsActive(member) // Another announce would make the member begin its list again.
	if member.Addr() != self.Addr() && !isLate {
		d.loop.LogDropped(d.core.Announce(member, d.out))
	}
	d.update(s)
}

// askByStreams asks an address that does not answer datagrams over streams, again and again. If
// there is no answer either, we learn whether a node is there.
func (d *Finder) askByStreams(s *source, c *seedset.Contact) {
	for wait := 2 * firstSeedRetry; ; wait = d.later(s, wait) {
		round, end := s.round(wait)
		open := d.wait(s, c, round)
		if end(); !open {
			return
		}
		if d.isMerelySlow(s, c, wait) {
			continue
		}
		err := d.askByStream(s, c)
		source := d.otherSource(s, c, err)
		d.during(s, func() {
			c.Answer(err)
			c.Source = source
			d.update(s)
		})
	}
}

// isMerelySlow reports whether a seed that has not let us in after some wait has answered, and needs no stream yet. In a
// mass join, the seed is the busiest member.
func (d *Finder) isMerelySlow(s *source, c *seedset.Contact, wait time.Duration) (is bool) {
	d.during(s, func() {
		is = c.Member != (swim.ID{}) && wait < min(d.requests.RoundTrips().StreamTime(c.Member), maxJoinRetry)
	})
	return is
}

// askByStream asks which member is at an address, and then that member to let us in. It returns an
// error if no stream is accepted, or if the transport knows why one is refused.
func (d *Finder) askByStream(s *source, c *seedset.Contact) error {
	ctx, cancel := context.WithTimeout(s.ctx, seedset.Timeout/2)
	defer cancel()
	for isKnown := false; !isKnown; {
		var question []byte
		d.during(s, func() {
			if isKnown = c.Member != (swim.ID{}); isKnown {
				question = d.Announcement(c.Member)
			} else {
				question = link.AppendMessage(nil, link.KindWho, d.core.Self().ID, c.ID)
			}
		})
		if question == nil { // The source is no longer in use.
			return nil
		}
		err := d.requests.Streams().AskAddress(ctx, c.ID.Addr().AddrPort(), question, func(m link.Message) error {
			return d.loop.Do(func() {
				switch {
				case m.Kind == link.KindPacket:
					d.loop.Receive(link.ReadPacket(m.Body))
				case m.Kind == link.KindDone && s.ctx.Err() == nil:
					d.handleAnswer(s, c, m.From)
				}
			})
		})
		if unconnected, ok := errors.AsType[*link.DialError](err); ok {
			return unconnected.Cause
		}
		d.loop.Log().Debug("seed asked over a stream", "addr", c.ID.Addr(), "error", err)
		if refusal, ok := errors.AsType[tcplink.Refusal](d.requests.Streams().Explain(ctx, c.ID.Addr().AddrPort(), err)); ok {
			return refusal
		}
		if err != nil {
			return nil
		}
	}
	return nil
}

// Announcement returns a message that asks a member to let us in.
func (d *Finder) Announcement(to swim.ID) []byte {
	question := link.AppendMessage(nil, link.KindPacket, d.core.Self().ID, to)
	sent := len(d.out.Packets)
	if d.loop.LogDropped(d.core.Announce(to, d.out)); len(d.out.Packets) > sent {
		question = append(question, d.out.Packets[sent].Data...)
		d.out.Packets = d.out.Packets[:sent]
	}
	return question
}

// update passes a change of a source to the core, the problems and Join.
func (d *Finder) update(s *source) {
	d.updateSeeds()
	d.CheckSeeds()
	if s.joining != nil {
		chans.Signal(s.joining)
	}
}

// updateSeeds hands the seeds to the core if they have changed.
func (d *Finder) updateSeeds() {
	if seeds := d.seeds(); !slices.Equal(seeds, d.coreSeeds) {
		d.coreSeeds = seeds
		d.loop.LogDropped(d.core.SetSeeds(seeds, d.out))
	}
}

// logSeed logs whether something was found. A call of Join returns its errors instead.
func (d *Finder) logSeed(s *source, failure, name string, err error) {
	if s.joining == nil {
		d.repeats.Report(d.loop.Log(), d.loop.Clock(), failure, name, err)
	}
}

// AskNow makes all seed sources run their lookups immediately.
func (d *Finder) AskNow() {
	for _, s := range d.sources {
		chans.Signal(s.askNow)
	}
}

// addresses looks up a "host:port", and returns an identity of generation 0 for each address,
// which stands for any generation. Our own address is not among them: listsSelf says whether it was found.
func (d *Finder) addresses(ctx context.Context, hostport string) (ids []swim.ID, listsSelf bool, err error) {
	var self swim.ID
	if err := d.loop.Do(func() { self = d.core.Self().ID }); err != nil {
		return nil, false, err
	}
	found, err := lookupSeed(ctx, hostport, self.Addr().AddrPort())
	if err != nil {
		return nil, false, err
	}
	for _, at := range found {
		id, err := identity.At(at, 0)
		if err != nil {
			return nil, false, err
		}
		if id.Addr() == self.Addr() {
			listsSelf = true
		} else {
			ids = append(ids, id)
		}
	}
	return ids, listsSelf, nil
}
