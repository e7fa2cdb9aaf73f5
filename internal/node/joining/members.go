package joining

import (
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// A memberSync finds out when a joining node knows the members of its cluster (rules J5 and J6).
//
// Not every member's list is complete: a seed may be joining itself. A member that has the complete
// maps also has the complete list, so the list has to come from such a member. Usually that is the
// seed, and nothing more is sent. After the list, the node waits for the names and tags of the
// members that it knows at that moment, so members that join later do not delay it.
type memberSync struct {
	core       Records
	metadata   Metadata
	askForList func(to swim.ID, byStream bool)

	deadline swim.Instant // The stage ends at the deadline unless it makes progress.

	// read has the members whose whole list was read since the last ExpectLists, and since they
	// last lacked the maps.
	read        map[swim.ID]bool
	expectsList bool
	// source is the member whose list is needed. It is zero in a new cluster, where no member knows
	// more.
	source     swim.ID
	mostActive int          // mostActive is the greatest number of active members so far.
	askAt      swim.Instant // askAt is when to ask the source for its list.
	asked      int          // asked counts the requests for the list.

	missing []swim.Member[swim.ID] // missing has the members whose metadata is awaited.
}

const (
	// syncPatience is how long a stage may be without progress. A node that gets no large packets
	// or no streams can do most of its work, so it has to become ready in the end.
	syncPatience = 10 * time.Second
	// maxLists limits memberSync.read, apart from the source.
	maxLists = 64
)

// ExpectLists begins to note whose lists are read. It must precede the first question to a seed.
func (m *Machine) ExpectLists() {
	m.members.read = make(map[swim.ID]bool)
	m.members.expectsList = true
}

// begin prepares for another wait. The lists that were read since the latest call of ExpectLists
// still count.
func (s *memberSync) begin() {
	s.missing = nil
	s.expectsList = true
}

// HandlePacket hands a packet to the core by calling handle, and notes if it ends a member list.
func (m *Machine) HandlePacket(packet link.Packet, now swim.Instant, handle func() error) error {
	page, isPage := m.members.pageOf(packet)
	if err := handle(); err != nil {
		return err
	}
	if isPage {
		m.members.notePage(page)
	}
	if packet.Is(swim.MessageFeed) {
		m.members.noteFeed(packet.From, now)
	}
	return nil
}

// AwaitedMetadata returns a member whose name and tags are missing. The stage must be
// AwaitingMetadata.
func (m *Machine) AwaitedMetadata() swim.ID { return m.members.missing[len(m.members.missing)-1].ID }

// A listPage describes a feed packet, which carries member records and may be the last page of a
// member list.
type listPage struct {
	from       swim.ID
	isWhole    bool // The feed has the whole list.
	wasReading bool // The core was reading a list before the feed arrived.
}

// pageOf returns the page in a packet that the core is about to handle. The answer to an
// introduction is a feed too, but has no room for the list.
//
// TODO: Tell that answer from a whole list. A node with several seeds also ignores the list of a
// seed that another has just named, and waits half a second if it then copies that seed's maps.
func (s *memberSync) pageOf(packet link.Packet) (page listPage, ok bool) {
	if !s.expectsList || !packet.Is(swim.MessageFeed) || (loop.IsActive(s.core, packet.From) && !s.core.Reached(packet.From)) {
		return listPage{}, false
	}
	if s.core.Reading() {
		return listPage{from: packet.From, wasReading: true}, true
	}
	var feed swim.Packet[swim.ID]
	codec := swim.Compact()
	err := codec.Parse(packet.Data, &feed)
	// A random sample has page 0 too. But a member marks a list as whole only if it fits at the
	// largest size of a record.
	isWhole := feed.Header.Page == 0 && codec.MaxHeader()+len(feed.Updates)*codec.MaxUpdate() <= s.core.Config().MaxPacket
	return listPage{from: packet.From, isWhole: isWhole}, err == nil
}

func (s *memberSync) notePage(page listPage) {
	isLast := !s.core.Reading() && (page.isWhole || page.wasReading)
	if isLast && (len(s.read) < maxLists || page.from == s.source) {
		s.read[page.from] = true
	}
}

// noteFeed delays the next request until the source can answer it. A member sends an address only
// one feed in half a period (rule 9.4), and the answer to an introduction counts too. The delay is
// at most a round trip, because the source's period may be much shorter than this node's.
func (s *memberSync) noteFeed(from swim.ID, now swim.Instant) {
	if from != s.source {
		return
	}
	cfg := s.core.Config()
	s.askAt = max(s.askAt, now.Add(min(cfg.Period/2, cfg.RoundTrip)))
}

// awaitList begins the wait for the list of the member from which the maps have come, which may be
// zero.
func (s *memberSync) awaitList(source swim.ID, now swim.Instant) {
	s.source = source
	s.mostActive = 0
	s.asked = 0
	s.deadline = now.Add(syncPatience)
	s.postpone(now) // The source's list or the seed's list may already be on its way.
}

// awaitMetadata begins the wait for the names and tags of the members that are known now.
func (s *memberSync) awaitMetadata(now swim.Instant) {
	s.expectsList = false
	s.deadline = now.Add(syncPatience)
	s.missing = make([]swim.Member[swim.ID], 0, s.core.NumActive())
	for m := range s.core.Known() {
		if s.metadata.Lacks(m) {
			s.missing = append(s.missing, m)
		}
	}
	if len(s.missing) > 0 {
		s.metadata.CopyOnce(s.source)
	}
}

// followList asks for the list if that is due, and reports whether the wait for it is over.
func (s *memberSync) followList(now swim.Instant) (isOver bool) {
	active := s.core.NumActive()
	if active > s.mostActive {
		s.mostActive = active
		s.deadline = now.Add(syncPatience)
	}
	switch {
	case s.read[s.source] || active == 0 || now >= s.deadline:
		return true
	case s.core.Reading():
		s.postpone(now)
	case s.source == swim.ID{}:
		return true
	case now >= s.askAt:
		s.ask()
		s.postpone(now)
	}
	return false
}

// postpone schedules the next request for the member list. The delay doubles each time, so a slow
// source gets few requests.
func (s *memberSync) postpone(now swim.Instant) {
	s.askAt = now.Add(s.core.Config().RoundTrip << min(s.asked, 8))
}

// ask asks the source for its list, every other time over a stream in case datagrams do not arrive.
// If the source is gone, another member takes its place.
func (s *memberSync) ask() {
	if !loop.IsActive(s.core, s.source) {
		for m := range s.core.Active() {
			if s.core.Reached(m.ID) {
				s.source = m.ID
				break
			}
		}
	}
	s.askForList(s.source, s.asked%2 == 1)
	s.asked++
}

// followMetadata reports whether the wait for names and tags is over. It runs in every turn of the
// loop, so it looks at the whole list only at the deadline.
func (s *memberSync) followMetadata(now swim.Instant) (isOver bool) {
	before := len(s.missing)
	for len(s.missing) > 0 && !s.metadata.Lacks(s.missing[len(s.missing)-1]) {
		s.missing = s.missing[:len(s.missing)-1]
	}
	if now >= s.deadline {
		s.missing = slices.DeleteFunc(s.missing, func(m swim.Member[swim.ID]) bool { return !s.metadata.Lacks(m) })
	}
	if len(s.missing) < before {
		s.deadline = now.Add(syncPatience)
	}
	return len(s.missing) == 0 || now >= s.deadline
}
