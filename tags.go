package selkie

import (
	"fmt"
	"maps"
	"strconv"

	"github.com/selkie-go/selkie/internal/servicetag"
)

// weightTag has the share of keys that a member owns. Members of every version give none to a weight of 0.
const weightTag = "weight"

// parseWeight reads the value of a weightTag. One that is no whole number counts as 1.
func parseWeight(value string) (weight int, ok bool) {
	if w, err := strconv.Atoi(value); err == nil && w >= 0 {
		return w, true
	}
	return 1, false
}

// ownTags keeps our services and our drain apart from the tags of the program, so that neither undoes the other.
type ownTags struct {
	program map[string]string
	// reserved is nil until the program first offers, withdraws, drains or resumes. Until then all tags are its own.
	reserved map[string]string
}

func (t ownTags) clone() ownTags {
	next := ownTags{program: make(map[string]string), reserved: maps.Clone(t.reserved)}
	maps.Copy(next.program, t.program)
	return next
}

// reserve returns the tags of services and of the drain. The first call takes over those that the program has set.
func (t *ownTags) reserve() map[string]string {
	if t.reserved == nil {
		t.reserved = maps.Clone(t.program)
		maps.DeleteFunc(t.reserved, func(key, _ string) bool { return !servicetag.IsReserved(key) })
		t.dropReserved()
	}
	return t.reserved
}

func (t *ownTags) dropReserved() {
	maps.DeleteFunc(t.program, func(key, _ string) bool { return servicetag.IsReserved(key) })
}

func (t *ownTags) drain(reason string) { t.reserve()[servicetag.Drained] = servicetag.Cut(reason) }

// replace replaces the tags of the program. They may be the published ones, read during a drain.
func (t *ownTags) replace(tags map[string]string) {
	weight, hadWeight := t.program[weightTag]
	clear(t.program)
	if maps.Copy(t.program, tags); t.reserved == nil {
		return
	}
	t.dropReserved()
	if _, wasDrained := tags[servicetag.Drained]; wasDrained && tags[weightTag] == "0" {
		if delete(t.program, weightTag); hadWeight {
			t.program[weightTag] = weight
		}
	}
}

// set sets one tag of the program.
func (t *ownTags) set(key, value string) error {
	if t.reserved != nil && servicetag.IsReserved(key) {
		return fmt.Errorf("selkie: the tag %q belongs to Offer and Drain", key)
	}
	t.program[key] = value
	return nil
}

// published returns the tags that the others see.
func (t ownTags) published() map[string]string {
	all := t.clone().program
	maps.Copy(all, t.reserved)
	if _, isDrained := t.reserved[servicetag.Drained]; isDrained {
		all[weightTag] = "0"
	}
	return all
}

// resumed returns the tags that the others would see without a drain.
func (t ownTags) resumed() map[string]string {
	t = t.clone()
	delete(t.reserved, servicetag.Drained)
	return t.published()
}
