package metadata

import (
	"cmp"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pace"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/swim"
)

// A Store has the names and tags of all members, and fetches missing ones. Small items travel in
// packets of the core, and many or large ones over a stream.
type Store struct {
	loop  *loop.Loop
	core  loop.Core
	out   *swim.Outbox[swim.ID]
	cfg   Config
	names replica.Metadata

	own     Encoded
	tags    ownTags              // own is encoded from these tags.
	self    swim.Member[swim.ID] // self is our record as it was last given to names.
	updated []swim.ID            // updated has the members whose new metadata is not published yet.

	departures []departure // The oldest departure comes first.

	badServices uint64 // badServices counts the malformed service tags of other members.

	seed       swim.ID      // seed is the member that has let us in, until we ask it for its entries.
	informed   swim.ID      // informed is the latest member that got our metadata without asking.
	newUntil   swim.Instant // Until then, this node counts as a newcomer.
	pushesLeft int
	fetching   bool // over a stream
	awaitsSeed bool // The node is active, but no member has answered it yet.
	hasCopied  bool // A copy of the metadata has begun.

	// hasOpened says that the stream of the latest fetch has opened. Its goroutine sets it.
	hasOpened atomic.Bool
}

// A Config configures a store. Its functions are called on the loop.
type Config struct {
	Loop    *loop.Loop    // The loop must already have its core.
	Streams *link.Streams // Streams is nil if the transport has no streams.
	// CopyMaps is called with the member that has let us in, as soon as we have its member list.
	CopyMaps func(seed swim.ID)
	// OnlyStreamsArrive reports whether an answer in a datagram would get lost.
	OnlyStreamsArrive func() bool

	RoundTrips *pace.RoundTrips
	Budget     *pace.Budget
}

// NewStore returns a store that knows no metadata, not even our own.
func NewStore(cfg Config) *Store {
	l := cfg.Loop
	s := &Store{loop: l, core: l.Core(), out: l.Outbox(), cfg: cfg}
	s.names.Valid = isMetadata
	s.names.Changed = func(owner string) {
		s.updated = append(s.updated, idOf(owner))
		s.countBadServices(Encoded(s.names.Get(owner)))
	}
	return s
}

func (s *Store) countBadServices(m Encoded) {
	for key, value := range m.Tags() {
		if name, isService := servicetag.NameOf(key); isService {
			_, token := servicetag.ParseToken(key, value)
			if _, _, ok := servicetag.Parse(name, value, netip.Addr{}); !ok && token == 0 && servicetag.ParseLabels(key, value) == "" {
				s.badServices++
			}
		}
	}
}

// Own returns our own metadata.
func (s *Store) Own() Encoded { return s.own }

// Counts returns how many entries found no room, and how many malformed service tags have arrived.
func (s *Store) Counts() (refused, badServices uint64) { return s.names.Refused, s.badServices }

// Run begins the copies and requests that are due.
func (s *Store) Run() {
	s.expireDepartures()
	s.copy()
	s.askForMetadata()
}

// Exchange implements [swim.StateHandler].
func (s *Store) Exchange(item []byte, from swim.ID, room int) (answers [][]byte, err error) {
	if want, ok := replica.WantLarge(item); ok {
		// On a narrow link, this answer may have waited behind the stream that brought the entries.
		if s.LacksAny() && s.mayFetch(from) {
			s.fetch(from, want)
		}
		return nil, nil
	}
	return s.names.Exchange(time.Now(), item, room)
}

// handleItems returns the answers to the items of a stream. It applies them in one loop iteration.
// expected is the number of updates to preallocate for.
func (s *Store) handleItems(items []byte, expected, room int) (answers [][]byte, err error) {
	err = s.loop.Do(func() {
		s.updated = slices.Grow(s.updated, min(expected, s.names.NumMissing()))
		now := time.Now()
		for item := range replica.Items(items) {
			more, err := s.names.Exchange(now, item, room)
			s.loop.LogDropped(err)
			answers = append(answers, more...)
		}
	})
	return answers, err
}

// TakeItems handles the items that answer a stream. Any goroutine but the loop may call it.
func (s *Store) TakeItems(items []byte) error {
	count := 0
	for range replica.Items(items) {
		count++
	}
	_, err := s.handleItems(items, count, 0)
	return err
}

// Joined sends our metadata to the member that we joined through, which is about to announce us to
// the cluster.
func (s *Store) Joined() {
	s.awaitsSeed = true // Another packet of the seed may have overtaken its feed.
	for other := range s.core.Active() {
		if s.core.Reached(other.ID) {
			s.seed = other.ID
			s.awaitsSeed = false
			s.newUntil = s.loop.Clock().Add(newcomerTime)
			s.pushesLeft = maxPushes
			s.sendOwn(other.ID)
			return
		}
	}
}

// newcomerTime is how long after joining a node assumes that the members it meets lack its
// metadata. Members that start together take a few seconds to meet each other.
const newcomerTime = 5 * time.Second

// NoteFeed sends our metadata to a member that has answered our announce, if we have just joined.
// Every member that has learned of us in this way tells the cluster, and is then asked for our
// metadata. Later, the members that we meet are newcomers, which copy it from their seeds.
func (s *Store) NoteFeed(from swim.ID) {
	if s.awaitsSeed {
		s.Joined()
	}
	if from == s.informed || s.loop.Clock() >= s.newUntil {
		return
	}
	if own := s.names.Own(); len(own) > s.core.MaxPayload() {
		s.push(from, own)
	} else {
		s.sendOwn(from)
	}
}

// maxPushes limits the streams that a joining node opens to send metadata that fits into no packet.
// That suffices for a usual list of seeds, and spares a cluster in which every member is one.
const maxPushes = 4

// push sends our metadata over a stream. The first seed does not need that, because it gets it with
// the copy.
func (s *Store) push(to swim.ID, own []byte) {
	s.informed = to
	if s.cfg.Streams == nil || s.pushesLeft == 0 {
		return
	}
	s.pushesLeft--
	self := s.core.Self().ID
	s.loop.Go(func() {
		if err := askForItems(s.loop.Context(), s.cfg.Streams, self, to, [][]byte{own}, nil, s.TakeItems); err != nil {
			s.loop.Log().Debug("our tags were not sent, so the member will ask for them", "member", to.Addr(), "error", err)
		}
	})
}

func (s *Store) sendOwn(to swim.ID) {
	s.informed = to
	if s.self.Metadata > 0 {
		s.loop.LogDropped(s.core.SendState(to, s.names.Own(), s.out))
	}
}

// copy exchanges entries with the member that has let us in, as soon as we have its list of
// members.
func (s *Store) copy() {
	seed := s.seed
	if seed == (swim.ID{}) || s.fetching || s.core.Reading() {
		return
	}
	if s.loop.IsActive(seed) && !s.loop.Wire().Foreign() {
		s.cfg.CopyMaps(seed)
	}
	if s.seed = (swim.ID{}); s.mayFetch(seed) {
		s.copyMetadata(seed)
	}
}

// copyMetadata fetches all missing metadata from a member, and gives it ours.
func (s *Store) copyMetadata(from swim.ID) {
	items := [][]byte{s.names.Want(time.Now(), replica.MaxValue)}
	if own := s.names.Own(); own != nil {
		items = append(items, own)
	}
	s.hasCopied = true
	s.fetch(from, items...)
}

// CopyOnce fetches all missing metadata, unless a copy has begun. A node needs it if a member found
// it before any seed did.
func (s *Store) CopyOnce(from swim.ID) {
	if !s.hasCopied && s.mayFetch(from) {
		s.copyMetadata(from)
	}
}

// IsFetching reports whether metadata is being fetched over a stream.
func (s *Store) IsFetching() bool { return s.fetching }

// IsFetchOpen reports whether a fetch is running and its stream has opened.
func (s *Store) IsFetchOpen() bool { return s.fetching && s.hasOpened.Load() }

// AppendWant appends a question for all missing metadata, which [Store.AnswerInOne] answers.
func (s *Store) AppendWant(b []byte) []byte {
	return replica.AppendItem(b, s.names.Want(time.Now(), replica.MaxValue))
}

// AllowCopy lets the next call of CopyOnce fetch again, because the node joins another cluster.
func (s *Store) AllowCopy() { s.hasCopied = false }

const (
	// A question over a stream has at most maxQuestions items, and a message at most MaxMessage
	// bytes.
	maxQuestions = 3
	MaxMessage   = maxEncodedMetadata + replica.MaxValue + 1<<10
)

// mayFetch reports whether a stream to a member may be opened now.
func (s *Store) mayFetch(from swim.ID) bool {
	return s.cfg.Streams != nil && !s.fetching && s.loop.IsActive(from) && s.core.Reached(from)
}

// fetch sends items to a member over a stream, and takes the entries that answer them.
func (s *Store) fetch(from swim.ID, items ...[]byte) {
	s.fetching = true
	s.hasOpened.Store(false)
	opened := func() { s.hasOpened.Store(true) }
	self := s.core.Self().ID
	s.loop.Go(func() {
		if err := askForItems(s.loop.Context(), s.cfg.Streams, self, from, items, opened, s.TakeItems); err != nil {
			s.loop.Log().Debug("entries not fetched: they are found later", "member", from.Addr(), "error", err)
		}
		s.loop.DoIfOpen(func() { s.fetching = false })
	})
}

// askForItems sends items to a member over a stream, and passes the answers to take. It gives up
// after itemsTime of silence. It calls opened, which may be nil, once the stream is open.
func askForItems(ctx context.Context, s *link.Streams, from, to swim.ID, items [][]byte, opened func(), take func(items []byte) error) error {
	question := link.AppendMessage(nil, link.KindEntries, from, to)
	for _, item := range items {
		question = replica.AppendItem(question, item)
	}
	asked := link.Question{Head: question, Opening: itemsTime, Silence: itemsTime, Opened: opened}
	return s.Ask(ctx, to, asked, func(answer link.Message) error {
		if answer.Kind != link.KindEntries {
			return link.ErrMessage
		}
		return take(answer.Body)
	})
}

const itemsTime = 10 * time.Second

// Answer handles the items of a stream, and returns answers that each fit into a message. It must
// not run on the loop.
func (s *Store) Answer(question []byte) (parts [][]byte, err error) {
	count := 0
	for range replica.Items(question) {
		count++
	}
	if count > maxQuestions {
		return nil, link.ErrMessage
	}
	entries, err := s.handleItems(question, 0, replica.MaxBytes)
	return pack(entries), err
}

// AnswerInOne is like Answer, but returns only as much as fits into one message.
func (s *Store) AnswerInOne(question []byte) ([]byte, error) {
	parts, err := s.Answer(question)
	if len(parts) == 0 {
		return nil, err
	}
	return parts[0], err
}

// pack joins items into parts that fit into a message.
func pack(items [][]byte) (parts [][]byte) {
	left := 0
	for _, item := range items {
		left += binary.MaxVarintLen16 + len(item)
	}
	for _, item := range items {
		if len(parts) == 0 || len(parts[len(parts)-1])+len(item) > replica.MaxValue {
			parts = append(parts, make([]byte, 0, min(left, replica.MaxValue)))
		}
		parts[len(parts)-1] = replica.AppendItem(parts[len(parts)-1], item)
		left -= binary.MaxVarintLen16 + len(item)
	}
	return parts
}

// ownerOf returns an identity as the store names it.
func ownerOf(id swim.ID) string { return string(link.AppendID(make([]byte, 0, link.MaxHeader/2), id)) }

// idOf is the inverse of ownerOf.
func idOf(owner string) swim.ID {
	id, _, _ := link.ReadID([]byte(owner))
	return id
}

// TakeUpdated returns the members whose metadata has changed since the last call.
func (s *Store) TakeUpdated() (ids []swim.ID) {
	ids, s.updated = s.updated, nil
	return ids
}

// Restore loads the metadata from a saved state. The saved members must already be in the protocol
// core.
func (s *Store) Restore(snapshot []byte) {
	for m := range s.core.Known() {
		s.names.Expect(ownerOf(m.ID), m.Metadata)
	}
	if err := s.names.Restore(snapshot); err != nil {
		s.loop.Log().Warn("some saved names and tags were not restored", "error", err)
	}
	for m := range s.core.Known() {
		if !m.Active() {
			s.names.Expect(ownerOf(m.ID), 0)
		}
	}
}

// FollowSelf keeps our entry at the identity and version that the core announces. The core raises
// the version if another member knows a higher one (rule 2.6). It reports whether our record has
// changed.
func (s *Store) FollowSelf() bool {
	self := s.core.Self()
	if self == s.self {
		return false
	}
	s.self = self
	s.names.SetOwn(ownerOf(self.ID), self.Metadata, string(cmp.Or(s.own, noMetadata)))
	return true
}

// Of returns the latest metadata of a member that we have.
func (s *Store) Of(id swim.ID) Encoded { return Encoded(s.names.Get(ownerOf(id))) }

// Lacks reports whether we lack the metadata that a member has announced.
func (s *Store) Lacks(m swim.Member[swim.ID]) bool {
	return s.names.Version(ownerOf(m.ID)) < m.Metadata
}

// IsSeeking reports whether we lack the metadata that a member has announced, and still look for it.
func (s *Store) IsSeeking(m swim.Member[swim.ID]) bool {
	return s.Lacks(m) && (s.loop.IsActive(m.ID) || s.isDeparture(m.ID))
}

// LacksAny reports whether we still look for the metadata of some member.
func (s *Store) LacksAny() bool { return s.names.NumMissing() > 0 }

// Expect looks for the metadata that a member has announced, while the member is active and just
// after it has left.
func (s *Store) Expect(m swim.Member[swim.ID]) {
	if !m.Active() && !s.addDeparture(m) {
		m.Metadata = 0
	}
	s.names.Expect(ownerOf(m.ID), m.Metadata)
}

// Forget removes the metadata of an identity.
func (s *Store) Forget(id swim.ID) { s.names.Forget(ownerOf(id)) }

// ForgetUnknown removes the metadata of the members that the core has forgotten.
func (s *Store) ForgetUnknown() {
	for owner := range s.names.Owners() {
		id := idOf(owner)
		if m, _ := s.core.Member(id.Addr()); m.ID != id && id != s.self.ID {
			s.Forget(id)
		}
	}
}

// Heard records the sender of a packet as a member to ask for the metadata that this node lacks.
func (s *Store) Heard(from swim.ID) {
	if s.names.NumMissing() > 0 && s.loop.IsActive(from) {
		s.names.Heard(ownerOf(from))
	}
}

// Due returns when to ask for missing metadata.
func (s *Store) Due() swim.Instant {
	if s.names.NumMissing() == 0 {
		return loop.Never
	}
	member, wait := s.names.Due(time.Now())
	if member == "" {
		return loop.Never
	}
	return s.loop.Clock().Add(max(wait, s.untilCopyIsLate()))
}

// untilCopyIsLate returns how long a busy node goes on relying on the copy from its seed. In a mass
// join the other members do not have the entries either, and asking them only delays the seed.
func (s *Store) untilCopyIsLate() time.Duration {
	if !s.fetching && !s.core.Reading() {
		return 0
	}
	return s.cfg.Budget.UntilCalm()
}

// askForMetadata asks for the missing metadata if that is due.
func (s *Store) askForMetadata() {
	if s.names.NumMissing() == 0 {
		return
	}
	now := time.Now()
	member, wait := s.names.Due(now)
	if member == "" || wait > 0 || s.untilCopyIsLate() > 0 {
		return
	}
	if s.cfg.OnlyStreamsArrive() {
		from := cmp.Or(s.reachedMember(swim.ID{}), idOf(member))
		if want := s.names.Want(now, replica.MaxValue); s.mayFetch(from) {
			s.fetch(from, want)
		}
		return
	}
	first := idOf(member)
	want := s.names.Want(now, s.core.MaxPayload())
	s.loop.LogDropped(s.core.SendState(first, want, s.out))
	s.names.AwaitAnswer(now.Add(s.cfg.RoundTrips.RetryAfter(first)))
	if !s.names.IsWorthAskingTwo() {
		return
	}
	// The first member may need an introduction, which doubles the packets that can get lost.
	if second := s.reachedMember(first); second != (swim.ID{}) {
		s.loop.LogDropped(s.core.SendState(second, want, s.out))
	}
}

// reachedMember returns a random active member that has answered us, or zero if there is none
// besides except.
func (s *Store) reachedMember(except swim.ID) (chosen swim.ID) {
	count := 0
	for m := range s.core.Active() {
		if m.ID == except || !s.core.Reached(m.ID) {
			continue
		}
		count++
		if rand.IntN(count) == 0 {
			chosen = m.ID
		}
	}
	return chosen
}
