package selkie

import (
	"cmp"
	"fmt"

	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file changes our own metadata.

// setOwn replaces our own metadata, and announces its version.
func (s *shared) setOwn(next metadata) error {
	if err := s.checkSize(next); err != nil {
		return err
	}
	if err := s.core.SetMetadata(s.core.Self().Metadata+1, s.out); err != nil {
		return fmt.Errorf("selkie: %w", err)
	}
	s.own = next
	return nil
}

func (s *shared) checkSize(next metadata) error {
	size, most := next.size(), MaxMetadata
	if s.streams == nil { // it has to fit into a datagram
		most = size + s.core.MaxPayload() - replica.MetadataSize(ownerOf(s.core.Self().ID), string(next))
	}
	if size > most {
		return &sizeError{"name and tags take", size, most}
	}
	return nil
}

// setTags publishes our name, keys and tags, unless that changes nothing.
func (s *shared) setTags(name string, keys []KeyID, tags ownTags) error {
	if tags.isDrained { // the tags must also fit without the drain, or that could not end
		resumed := tags.clone()
		resumed.resume()
		if err := s.checkSize(newMetadata(name, keys, resumed.published())); err != nil {
			return err
		}
	}
	if next := newMetadata(name, keys, tags.published()); next != cmp.Or(s.own, noMetadata) {
		if err := s.setOwn(next); err != nil {
			return err
		}
	}
	weight, hasWeight := tags.program[weightTag]
	last, hadWeight := s.tags.program[weightTag]
	if _, ok := parseWeight(weight); hasWeight && !ok && (!hadWeight || weight != last) {
		s.log.Warn("the tag weight is no whole number of 0 or more, so it counts as 1", "weight", weight)
	}
	s.tags = tags
	return nil
}

// changeTags lets f change a copy of our tags, and publishes that. Any goroutine may call it.
func (s *shared) changeTags(f func(*ownTags) error) error {
	if s.wire.Foreign() {
		return errForeign
	}
	return s.try(func() error {
		self, tags := Member{metadata: s.own}, s.tags.clone()
		if err := f(&tags); err != nil {
			return err
		}
		return s.setTags(self.Name(), self.keys(), tags)
	})
}

// announce is changeTags for offers and drains, which promise that the others learn of them.
func (s *shared) announce(f func(*ownTags)) error {
	return s.changeTags(func(t *ownTags) error {
		if !s.core.Self().Active() {
			return fmt.Errorf("selkie: %w", swim.ErrLeft)
		}
		f(t)
		return nil
	})
}
