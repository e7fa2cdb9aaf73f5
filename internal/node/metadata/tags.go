package metadata

import (
	"fmt"
	"maps"
	"strconv"

	"github.com/selkie-go/selkie/internal/servicetag"
)

// weightTag names the tag with a member's weight in rendezvous hashing. In every release, a member
// of weight 0 owns nothing.
const weightTag = "weight"

// parseWeight reads the value of a weightTag. A value that is not a whole number of 0 or more
// counts as 1.
func parseWeight(value string) (weight int, ok bool) {
	if w, err := strconv.Atoi(value); err == nil && w >= 0 {
		return w, true
	}
	return 1, false
}

// ownTags stores service offers and the drain status apart from the application's tags, so that
// neither overwrites the other.
type ownTags struct {
	program map[string]string // The program's tags may include services and a drain that were set by hand.
	offers  map[string]string // offers is nil until the first offer.
	marks   map[string]string // The node's components have set these tags.

	isDrained, wasDrained bool
	reason                string // reason belongs to the latest drain, even after it has ended.

	usesOwners bool // The program has asked for the owners of keys.
	yieldsKeys bool // Without a weight or a service, the member wants no keys.
}

func (t ownTags) clone() ownTags {
	program := make(map[string]string, len(t.program))
	maps.Copy(program, t.program)
	t.program = program
	t.offers = maps.Clone(t.offers)
	t.marks = maps.Clone(t.marks)
	return t
}

// offer adds the given offers, replacing existing services of the same names.
func (t *ownTags) offer(offers []servicetag.Offer) {
	if t.offers == nil && len(offers) > 0 {
		t.offers = make(map[string]string)
	}
	names := make(map[string]bool)
	for _, o := range offers {
		names[o.Name] = true
	}
	t.withdraw(names)
	maps.Copy(t.offers, servicetag.Tags(offers))
}

// withdraw removes all instances of the named services.
func (t *ownTags) withdraw(names map[string]bool) {
	isWithdrawn := func(key, _ string) bool {
		name, isService := servicetag.NameOf(key)
		return isService && names[name]
	}
	maps.DeleteFunc(t.program, isWithdrawn)
	maps.DeleteFunc(t.offers, isWithdrawn)
}

func (t *ownTags) drain(reason string) {
	t.isDrained = true
	t.wasDrained = true
	t.reason = servicetag.Cut(reason)
}

func (t *ownTags) resume() {
	delete(t.program, servicetag.Drained)
	t.isDrained = false
}

// checkKey returns an error if a tag could be an old copy of an offer or a drain, and so undo a
// later change.
func (t ownTags) checkKey(key string) error {
	_, isService := servicetag.NameOf(key)
	_, isByHand := t.program[key]
	switch {
	case !isByHand && t.offers != nil && isService:
		return fmt.Errorf("selkie: the tag %.80q cannot be set: this member has used offers for its services", key)
	case !isByHand && t.wasDrained && key == servicetag.Drained:
		return fmt.Errorf("selkie: the tag %q cannot be set: this member has been drained before", key)
	}
	return nil
}

// hasCopyOfDrain reports whether tags has the drain tag with the latest drain's reason, as a copy
// of the published tags would.
func (t ownTags) hasCopyOfDrain(tags map[string]string) bool {
	reason, ok := tags[servicetag.Drained]
	return ok && t.wasDrained && reason == t.reason
}

// replace replaces the tags of the program. They may be the published ones, with copies of the
// offers and the drain.
func (t *ownTags) replace(tags map[string]string) error {
	next := make(map[string]string, len(tags))
	maps.Copy(next, tags)
	keep := func(key string) {
		delete(next, key)
		if value, ok := t.program[key]; ok {
			next[key] = value
		}
	}
	if t.hasCopyOfDrain(tags) {
		if keep(servicetag.Drained); tags[weightTag] == "0" {
			keep(weightTag)
		}
	}
	for key, value := range next {
		if offered, ok := t.offers[key]; ok && offered == value {
			delete(next, key)
		} else if err := t.checkKey(key); err != nil {
			return err
		}
	}
	t.program = next
	return nil
}

func (t *ownTags) set(key, value string) error {
	if err := t.checkKey(key); err != nil {
		return err
	}
	t.program[key] = value
	return nil
}

// published returns the tags that other members see.
func (t ownTags) published() map[string]string {
	all := make(map[string]string, len(t.program)+len(t.offers))
	maps.Copy(all, t.program)
	maps.Copy(all, t.offers)
	for key, value := range t.marks { // A copy among the program's tags must not outlast its mark.
		delete(all, key)
		if value != "" {
			all[key] = value
		}
	}
	if t.usesOwners {
		all[servicetag.UsesOwners] = ""
	}
	if _, hasWeight := all[weightTag]; t.yieldsKeys && !hasWeight && !hasService(all) {
		all[weightTag] = "0"
	}
	if t.isDrained {
		all[servicetag.Drained] = t.reason
		all[weightTag] = "0"
	}
	return all
}

func hasService(tags map[string]string) bool {
	for key := range tags {
		if _, isService := servicetag.NameOf(key); isService {
			return true
		}
	}
	return false
}
