package metadata

import (
	"cmp"
	"fmt"
	"maps"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/internal/servicetag"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

// setOwn replaces our own metadata, and announces its version.
func (s *Store) setOwn(next Encoded, isDrained bool) error {
	if err := s.checkSize(next, isDrained); err != nil {
		return err
	}
	if err := s.core.SetMetadata(s.core.Self().Metadata+1, s.out); err != nil {
		return fmt.Errorf("selkie: %w", err)
	}
	s.own = next
	return nil
}

func (s *Store) checkSize(next Encoded, isDrained bool) error {
	size, most := next.size(), MaxSize
	if isDrained {
		most += drainRoom
	}
	if s.cfg.Streams == nil { // Without streams, the metadata has to fit into a datagram.
		most = size + s.core.MaxPayload() - replica.MetadataSize(ownerOf(s.core.Self().ID), string(next))
	}
	if size > most {
		return &link.SizeError{What: "name and tags take", Size: size, Limit: most}
	}
	return nil
}

// setTags publishes our name, encryption key IDs and tags, unless that changes nothing.
func (s *Store) setTags(name string, keys []sealed.KeyID, tags ownTags) error {
	if tags.isDrained { // The tags must also fit without the drain, or the drain could never end.
		resumed := tags.clone()
		resumed.resume()
		if err := s.checkSize(Encode(name, keys, resumed.published()), false); err != nil {
			return err
		}
	}
	if next := Encode(name, keys, tags.published()); next != cmp.Or(s.own, noMetadata) {
		if err := s.setOwn(next, tags.isDrained); err != nil {
			return err
		}
	}
	weight, hasWeight := tags.program[weightTag]
	last, hadWeight := s.tags.program[weightTag]
	if _, ok := parseWeight(weight); hasWeight && !ok && (!hadWeight || weight != last) {
		s.loop.Log().Warn("the tag weight is not a whole number of 0 or more, so it counts as 1", "weight", weight)
	}
	s.tags = tags
	return nil
}

// changeTags lets f change a copy of our tags, and publishes that. Any goroutine may call it.
func (s *Store) changeTags(f func(*ownTags) error) error {
	if s.loop.Wire().Foreign() {
		return loop.ErrForeign
	}
	return s.loop.DoErr(func() error {
		tags := s.tags.clone()
		if err := f(&tags); err != nil {
			return err
		}
		return s.setTags(s.own.Name(), s.own.Keys(), tags)
	})
}

// announce changes our service offers or drain status. It fails after the node has left, because no
// member would learn of the change.
func (s *Store) announce(f func(*ownTags)) error {
	return s.changeTags(func(t *ownTags) error {
		if !s.core.Self().Active() {
			return fmt.Errorf("selkie: %w", swim.ErrLeft)
		}
		f(t)
		return nil
	})
}

// Publish publishes the metadata with which the node starts. A reason that is not empty makes it
// start drained.
func (s *Store) Publish(name string, keys []sealed.KeyID, tags map[string]string, offers []servicetag.Offer, drainReason string) error {
	own := ownTags{program: tags}.clone()
	own.offer(offers)
	if drainReason != "" {
		own.drain(drainReason)
	}
	return s.setTags(name, keys, own)
}

// SetKeys publishes the IDs of this node's new encryption keys.
func (s *Store) SetKeys(keys []sealed.KeyID) error {
	return s.setOwn(Encode(s.own.Name(), keys, maps.Collect(s.own.Tags())), s.tags.isDrained)
}

// SetTags replaces the application's tags, and keeps the service offers and the drain status.
func (s *Store) SetTags(tags map[string]string) error {
	return s.changeTags(func(t *ownTags) error {
		if !t.isDrained && t.hasCopyOfDrain(tags) {
			s.loop.Log().Warn("SetTags got the tag of a drain that has ended, and ignores it", "reason", t.reason)
		}
		return t.replace(tags)
	})
}

// SetTag sets one of the application's tags.
func (s *Store) SetTag(key, value string) error {
	return s.changeTags(func(t *ownTags) error { return t.set(key, value) })
}

// Offer announces a service, or replaces the instances with its name.
func (s *Store) Offer(o servicetag.Offer) error {
	return s.announce(func(t *ownTags) { t.offer([]servicetag.Offer{o}) })
}

// SetOffers replaces all offers.
func (s *Store) SetOffers(offers []servicetag.Offer) error {
	return s.announce(func(t *ownTags) {
		clear(t.offers)
		t.offer(offers)
	})
}

// Withdraw ends the offer of a service, if there is one.
func (s *Store) Withdraw(name string) error {
	return s.announce(func(t *ownTags) { t.withdraw(map[string]bool{name: true}) })
}

// Drain announces that the node wants no new work.
func (s *Store) Drain(reason string) error { return s.announce(func(t *ownTags) { t.drain(reason) }) }

// Resume ends a drain, if there is one.
func (s *Store) Resume() error { return s.announce((*ownTags).resume) }

// SetMark sets the tag of a component, or removes it if the value is empty.
func (s *Store) SetMark(key, value string) error {
	return s.announce(func(t *ownTags) {
		if t.marks == nil {
			t.marks = make(map[string]string)
		}
		t.marks[key] = value
	})
}

// NoteUseOfOwners announces that the program asks for the owners of keys.
func (s *Store) NoteUseOfOwners() error {
	return s.announce(func(t *ownTags) { t.usesOwners = true })
}

// YieldKeys sets whether the node announces the weight 0 while it has neither a weight nor a service.
func (s *Store) YieldKeys(yields bool) error {
	return s.announce(func(t *ownTags) { t.yieldsKeys = yields })
}
