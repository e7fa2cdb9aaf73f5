package agent

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/transport/sealed"
)

// When the grace period of a key has ended, a record takes its place in the key file. The record has only the ID, and
// is a comment to earlier releases. It keeps the key from being added again by mistake, and shows other members that
// the key is an old one.

// maxKeyRecords is how many records a key file keeps.
const maxKeyRecords = 32

var keyRecord = regexp.MustCompile(`^# Key (\w+) was retired, and dropped at (\S+)\.(\s|$)`)

// record returns the key of a line that is a record, and the end of its grace period.
func (l keyLine) record() (id selkie.KeyID, end time.Time, ok bool) {
	match := keyRecord.FindStringSubmatch(l.text)
	if l.isKey || match == nil {
		return id, end, false
	}
	id, idErr := sealed.ParseKeyID(match[1])
	end, timeErr := time.Parse(time.RFC3339, match[2])
	return id, end, idErr == nil && timeErr == nil
}

// dropped returns the keys of which the file has a record, with the ends of their grace periods. The file may be nil.
func (f *keyFile) dropped() map[selkie.KeyID]time.Time {
	ends := make(map[selkie.KeyID]time.Time)
	if f == nil {
		return ends
	}
	for _, l := range f.lines {
		if id, end, ok := l.record(); ok {
			ends[id] = end
		}
	}
	return ends
}

// drop returns the file with a record of each of some keys, instead of its line if the file has that as a retired key.
func (f *keyFile) drop(ends map[selkie.KeyID]time.Time) *keyFile {
	next, recorded := f.with(slices.Clone(f.lines)), f.dropped()
	for _, id := range slices.SortedFunc(maps.Keys(ends), func(a, b selkie.KeyID) int { return ends[a].Compare(ends[b]) }) {
		text := fmt.Sprintf("# Key %v was retired, and dropped at %s.", id, ends[id].UTC().Format(time.RFC3339))
		_, isRecorded := recorded[id]
		switch i, err := next.find(id); {
		case err == nil && !next.lines[i].retired.IsZero():
			next.lines[i] = keyLine{text: strings.TrimSpace(text + " " + next.lines[i].text)}
		case err != nil && !isRecorded:
			next.lines = append(next.lines, keyLine{text: text})
		}
	}
	recorded = next.dropped()
	oldestFirst := slices.SortedFunc(maps.Keys(recorded), func(a, b selkie.KeyID) int { return recorded[a].Compare(recorded[b]) })
	return next.forget(oldestFirst[:max(0, len(oldestFirst)-maxKeyRecords)]...)
}

// forget returns the file without the records of some keys.
func (f *keyFile) forget(ids ...selkie.KeyID) *keyFile {
	return f.with(slices.DeleteFunc(slices.Clone(f.lines), func(l keyLine) bool {
		id, _, ok := l.record()
		return ok && slices.Contains(ids, id)
	}))
}

// checkRecords returns an error if the file has a key together with the record that it was dropped.
func (f *keyFile) checkRecords() error {
	for number, l := range f.lines {
		id, _, ok := l.record()
		if i, err := f.find(id); ok && err == nil {
			return fmt.Errorf("%s:%d: key %v was retired, as line %d says: delete the key, or that line to accept the key again", f.path, i+1, id, number+1)
		}
	}
	return nil
}

// with returns the file with other lines.
func (f *keyFile) with(lines []keyLine) *keyFile {
	return &keyFile{path: f.path, readable: f.readable, lines: lines}
}
