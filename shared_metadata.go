package selkie

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// ownerOf returns an identity as the store names it.
func ownerOf(id ID) string { return string(appendID(make([]byte, 0, maxMessageHeader/2), id)) }

// idOf is the inverse of ownerOf.
func idOf(owner string) ID {
	id, _, _ := readID([]byte(owner))
	return id
}

// setOwn replaces our own metadata, and announces its version.
func (s *shared) setOwn(next metadata) error {
	self := s.core.Self()
	size, most := next.size(), MaxMetadata
	if s.streams == nil { // it has to fit into a datagram
		most = size + s.core.MaxPayload() - replica.MetadataSize(ownerOf(self.ID), string(next))
	}
	if size > most {
		return &sizeError{"name and tags take", size, most}
	}
	if err := s.core.SetMetadata(self.Metadata+1, s.out); err != nil {
		return fmt.Errorf("selkie: %w", err)
	}
	s.own = next
	return nil
}

// changeTags replaces our tags by the result of f. Any goroutine may call it.
func (s *shared) changeTags(f func(map[string]string) map[string]string) error {
	if s.wire.Foreign() {
		return errForeign
	}
	return s.try(func() error {
		self := Member{metadata: s.own}
		return s.setOwn(newMetadata(self.Name(), self.keys(), f(maps.Collect(self.Tags()))))
	})
}

// takeUpdated returns the members whose metadata has changed since the last call.
func (s *shared) takeUpdated() (ids []ID) {
	ids, s.updated = s.updated, nil
	return ids
}

// restore takes the maps and the metadata of a saved state. The core has its members already.
func (s *shared) restore(snapshot []byte) {
	for m := range s.core.Active() {
		s.expect(m)
	}
	if err := s.store.Restore(s.started, snapshot); err != nil {
		s.log.Warn("some saved entries of maps were not restored", "error", err)
	}
}

// followSelf keeps our entry at the identity and version that the core announces. The core raises the
// version if another member knows a higher one (rule 2.6).
func (s *shared) followSelf() {
	if self := s.core.Self(); self != s.self {
		s.self = self
		s.store.Writer = writerOf(self.ID)
		s.store.Metadata.SetOwn(ownerOf(self.ID), self.Metadata, string(cmp.Or(s.own, noMetadata)))
	}
}

// metadataOf returns the latest metadata of a member that we have.
func (s *shared) metadataOf(id ID) metadata { return metadata(s.store.Metadata.Get(ownerOf(id))) }

// expect looks for the metadata that a member has announced, as long as the member is active.
func (s *shared) expect(m swim.Member[ID]) {
	if !m.Active() {
		m.Metadata = 0
	}
	s.store.Metadata.Expect(ownerOf(m.ID), m.Metadata)
}

// forget removes the metadata of an identity.
func (s *shared) forget(id ID) { s.store.Metadata.Forget(ownerOf(id)) }

// forgetUnknown removes the metadata of the members that the core has forgotten.
func (s *shared) forgetUnknown() {
	for owner := range s.store.Metadata.Owners() {
		id := idOf(owner)
		if m, _ := s.core.Member(id.Addr()); m.ID != id && id != s.self.ID {
			s.forget(id)
		}
	}
}

// heard notes the sender of a packet as a member that may have missing metadata.
func (s *shared) heard(packet []byte) {
	if s.store.Metadata.NumMissing() == 0 {
		return
	}
	if _, from, _, _ := swim.Ends(packet); s.isActive(from) {
		s.store.Metadata.Heard(ownerOf(from))
	}
}

// due returns when to ask for missing metadata.
func (s *shared) due() swim.Instant {
	member, wait := s.store.Metadata.Due(time.Now())
	if member == "" {
		return never
	}
	return s.clock().Add(wait)
}

// askForMetadata asks for the missing metadata if that is due.
func (s *shared) askForMetadata() {
	now := time.Now()
	if member, wait := s.store.Metadata.Due(now); member != "" && wait <= 0 {
		s.ignore(s.core.SendState(idOf(member), s.store.Metadata.Want(now, s.core.MaxPayload()), s.out))
	}
}
