package keyring

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/keyfile"
	"github.com/selkie-go/selkie/transport/sealed"
)

// When the grace period of a key has ended, a record takes its place in the key file. The record
// has only the ID, and is a comment to earlier releases. It keeps the key from being added again by
// mistake, and shows other members that the key is an old one.

const maxKeyRecords = 32

var keyRecord = regexp.MustCompile(`^# Key (\w+) was retired, and dropped at (\S+)\.(\s|$)`)

// recordOf parses the comment that marks a dropped key, and returns the key's ID and the end of its
// grace period.
func recordOf(l keyfile.Line) (id selkie.KeyID, end time.Time, ok bool) {
	match := keyRecord.FindStringSubmatch(l.Text)
	if l.IsKey || match == nil {
		return id, end, false
	}
	id, idErr := sealed.ParseKeyID(match[1])
	end, timeErr := time.Parse(time.RFC3339, match[2])
	return id, end, idErr == nil && timeErr == nil
}

// dropped returns the keys of which the file has a record, with the ends of their grace periods.
// The file may be nil.
func (f *File) dropped() map[selkie.KeyID]time.Time {
	ends := make(map[selkie.KeyID]time.Time)
	if f == nil {
		return ends
	}
	for _, l := range f.lines {
		if id, end, ok := recordOf(l); ok {
			ends[id] = end
		}
	}
	return ends
}

// drop returns the file with a record in place of each given key, and without any key that already
// has a record. It is an error if no key remains to encrypt with.
func (f *File) drop(some map[selkie.KeyID]time.Time) (*File, error) {
	next := f.with(slices.Clone(f.lines))
	recorded, ends := f.dropped(), f.dropped()
	maps.Copy(ends, some)
	for _, id := range slices.SortedFunc(maps.Keys(ends), func(a, b selkie.KeyID) int { return ends[a].Compare(ends[b]) }) {
		text := fmt.Sprintf("# Key %v was retired, and dropped at %s.", id, ends[id].UTC().Format(time.RFC3339))
		_, isRecorded := recorded[id]
		switch i, err := next.find(id); {
		case err == nil && isRecorded:
			next.lines = slices.Delete(next.lines, i, i+1)
		case err == nil:
			next.lines[i] = keyfile.Line{Text: strings.TrimSpace(text + " " + next.lines[i].Text)}
		case !isRecorded:
			next.lines = append(next.lines, keyfile.Line{Text: text})
		}
	}
	if next.primary() < 0 {
		return nil, fmt.Errorf("%s has no other key than %v, which was retired and dropped: give the agent the cluster's current key", f.path, f.keys()[0].ID())
	}
	recorded = next.dropped()
	oldestFirst := slices.SortedFunc(maps.Keys(recorded), func(a, b selkie.KeyID) int { return recorded[a].Compare(recorded[b]) })
	return next.forget(oldestFirst[:max(0, len(oldestFirst)-maxKeyRecords)]...), nil
}

func (f *File) forget(ids ...selkie.KeyID) *File {
	return f.with(slices.DeleteFunc(slices.Clone(f.lines), func(l keyfile.Line) bool {
		id, _, ok := recordOf(l)
		return ok && slices.Contains(ids, id)
	}))
}

// revivals returns a warning about each key of the file that is not marked as retired, although
// next has dropped it.
func (f *File) revivals(next *File) (warnings []string) {
	for i, l := range f.lines {
		if _, err := next.find(l.Key.ID()); l.IsKey && l.Retired.IsZero() && err != nil {
			warnings = append(warnings, fmt.Sprintf("%s:%d: key %v is ignored, because it was retired and dropped: 'selkie keys add --force' accepts it again", f.path, i+1, l.Key.ID()))
		}
	}
	return warnings
}

func (f *File) with(lines []keyfile.Line) *File {
	return &File{path: f.path, readable: f.readable, lines: lines}
}
