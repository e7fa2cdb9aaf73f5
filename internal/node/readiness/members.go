package readiness

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// activeRecords is the core for a part that also follows the active members.
type activeRecords interface {
	loop.Records
	Active() iter.Seq[swim.Member[swim.ID]]
	Known() iter.Seq[swim.Member[swim.ID]]
	NumActive() int
	Reading() bool
}

// A metadataStore has the names and tags of the members.
type metadataStore interface {
	Lacks(swim.Member[swim.ID]) bool
	CopyOnce(from swim.ID)
}

// A memberSync finds out when a joining node knows the members of its cluster. The loop owns it.
//
// Any member's list will not do: a seed may be joining itself. A member that has the complete maps also has
// the complete list, so the list has to come from such a member. Usually that is the seed, and nothing more is
// sent. After the list, the node waits for the names and tags of the members that it knows at that moment, so
// members that join later do not delay it.
type memberSync struct {
	core       activeRecords
	metadata   metadataStore
	askForList func(to swim.ID, byStream bool)

	stage    syncStage
	hasList  atomic.Bool  // the stage is past awaitingList; any goroutine may read it
	deadline swim.Instant // when the stage ends if it makes no progress

	// read has the members whose whole list was read since the last call of expectLists, and since they last
	// lacked the maps.
	read        map[swim.ID]bool
	expectsList bool
	// source is the member whose list is needed. It is zero in a new cluster, where no member knows more.
	source     swim.ID
	mostActive int          // the greatest number of active members so far
	askAt      swim.Instant // when to ask the source for its list
	asked      int          // how often it was asked

	missing []swim.Member[swim.ID] // members whose metadata is awaited
}

type syncStage uint8

const (
	awaitingMaps syncStage = iota
	awaitingList
	awaitingMetadata
	synced
)

const (
	// syncPatience is how long a stage may be without progress. A node that gets no large packets or no
	// streams can do most of its work, so it has to become ready in the end.
	syncPatience = 10 * time.Second
	// maxLists limits memberSync.read, apart from the source.
	maxLists = 64
)

func newMemberSync(core activeRecords, metadata metadataStore, askForList func(to swim.ID, byStream bool)) *memberSync {
	s := &memberSync{core: core, metadata: metadata, askForList: askForList}
	s.expectLists()
	return s
}

// expectLists begins to note whose lists are read. It must precede the first question to a seed.
func (s *memberSync) expectLists() { s.read, s.expectsList = make(map[swim.ID]bool), true }

// restart begins the wait for the members of another cluster. Its list may have been read already.
func (s *memberSync) restart() {
	s.stage, s.missing, s.expectsList = awaitingMaps, nil, true
	s.hasList.Store(false)
}

// skip ends the wait of a node that starts a cluster alone. Lists are still noted, because a call of Join may
// have asked for one.
func (s *memberSync) skip() {
	if s.stage == awaitingMaps {
		s.stage = synced
		s.hasList.Store(true)
	}
}

// A listPage is a feed that may be the end of a member's list.
type listPage struct {
	from       swim.ID
	isWhole    bool // the feed has the whole list
	wasReading bool // the core was reading a list before the feed
}

// pageOf returns the page in a packet that the core is about to handle. The answer to an introduction is a
// feed too, but has no room for the list.
func (s *memberSync) pageOf(packet link.Packet) (page listPage, ok bool) {
	if !s.expectsList || !packet.Is(swim.MessageFeed) || loop.IsActive(s.core, packet.From) && !s.core.Reached(packet.From) {
		return listPage{}, false
	}
	if s.core.Reading() {
		return listPage{from: packet.From, wasReading: true}, true
	}
	var feed swim.Packet[swim.ID]
	codec := swim.Compact()
	err := codec.Parse(packet.Data, &feed)
	// A random sample has page 0 too. But a member marks a list as whole only if it fits at the largest size of a record.
	isWhole := feed.Header.Page == 0 && codec.MaxHeader()+len(feed.Updates)*codec.MaxUpdate() <= s.core.Config().MaxPacket
	return listPage{from: packet.From, isWhole: isWhole}, err == nil
}

// notePage notes a page that the core has accepted.
func (s *memberSync) notePage(page listPage) {
	isLast := !s.core.Reading() && (page.isWhole || page.wasReading)
	if isLast && (len(s.read) < maxLists || page.from == s.source) {
		s.read[page.from] = true
	}
}

// noteCopy notes that the maps of a member were copied, and whether it had those of the cluster.
func (s *memberSync) noteCopy(from swim.ID, isComplete bool, now swim.Instant) {
	switch {
	case !isComplete:
		delete(s.read, from)
	case s.stage == awaitingMaps:
		s.stage, s.source, s.mostActive, s.deadline = awaitingList, from, 0, now.Add(syncPatience)
		s.asked = 0
		s.postpone(now) // its list may be on its way, or that of the seed
	case s.read[from]:
		s.source = from
	}
}

// run moves on as far as possible. The view of the members has to be up to date.
func (s *memberSync) run(now swim.Instant) {
	if s.stage == awaitingList && s.followList(now) {
		s.stage, s.expectsList, s.deadline = awaitingMetadata, false, now.Add(syncPatience)
		s.hasList.Store(true)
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
	if s.stage == awaitingMetadata && s.followMetadata(now) {
		s.stage, s.missing = synced, nil
	}
}

// followList asks for the list if that is due, and reports whether the wait for it is over.
func (s *memberSync) followList(now swim.Instant) (isOver bool) {
	active := s.core.NumActive()
	if active > s.mostActive {
		s.mostActive, s.deadline = active, now.Add(syncPatience)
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

// postpone sets the time for the next question. The pause doubles with each, so a slow source gets few.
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

// followMetadata reports whether the wait for names and tags is over. It runs in every turn of the loop, so
// it looks at the whole list only at the deadline.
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

// due returns when run has work without new input.
func (s *memberSync) due() swim.Instant {
	switch s.stage {
	case awaitingList:
		return min(s.askAt, s.deadline)
	case awaitingMetadata:
		return s.deadline
	}
	return loop.Never
}

// obstacle returns what the node still waits for, or nil.
func (s *memberSync) obstacle() error {
	switch s.stage {
	case synced:
		return nil
	case awaitingMetadata:
		return fmt.Errorf("the name and tags of the member at %v have not arrived yet", s.missing[len(s.missing)-1].ID.Addr())
	}
	return errors.New("the member list of the cluster has not arrived yet")
}
