package selkie

import (
	"cmp"
	"fmt"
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
	if s.requests.streams == nil { // it has to fit into a datagram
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

// forgetUnknown removes the metadata of the members that the core has forgotten.
func (s *shared) forgetUnknown() {
	for owner := range s.store.Metadata.Owners() {
		id := idOf(owner)
		if m, _ := s.member(id.Addr()); m.ID != id {
			s.store.Metadata.Forget(owner)
		}
	}
}

// heard notes the sender of a packet as a member that may have missing metadata.
func (s *shared) heard(packet []byte) {
	if s.store.Metadata.NumMissing() == 0 {
		return
	}
	if _, from, _, ok := swim.Ends(packet); ok && s.isActive(from) {
		s.store.Metadata.Heard(ownerOf(from))
	}
}

// due returns when to ask for missing metadata.
func (s *shared) due() swim.Instant {
	if s.store.Metadata.NumMissing() == 0 {
		return never
	}
	member, wait := s.store.Metadata.Due(time.Now())
	if member == "" {
		return never
	}
	return s.clock().Add(wait)
}

// askForMetadata asks for the missing metadata if that is due.
func (s *shared) askForMetadata() {
	if s.store.Metadata.NumMissing() == 0 {
		return
	}
	now := time.Now()
	if member, wait := s.store.Metadata.Due(now); member != "" && wait <= 0 {
		s.ignore(s.core.SendState(idOf(member), s.store.Metadata.Want(now, s.core.MaxPayload()), s.out))
	}
}
