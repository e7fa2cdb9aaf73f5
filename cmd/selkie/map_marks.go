package main

import (
	"fmt"
	"slices"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/escape"
)

// This file marks an export so that it has only one meaning, and judges input without the marks.
// The marks are fields of entries, because scripts and earlier releases take every line for one.

// A markedEntry is an entry as an export has it.
type markedEntry struct {
	client.Entry
	api.ExportMarks
}

func markEntry(e client.Entry, isLast bool) markedEntry {
	return markedEntry{e, api.ExportMarks{IsBase64: e.ValueText == nil, IsLast: isLast}}
}

// checkBase64 returns an error if a value that was read as base64 may be meant as plain text.
//
// Releases before 0.13 export the bytes f3 4f 34 as "value":"8080", just as a person writes a port.
// Only the other entries can show that such a line belongs to an export. They show nothing if they
// have marks, because that export would have marked this line too.
func (a *app) checkBase64(entries []api.ExportedEntry) error {
	find := func(form api.ValueForm) int {
		return slices.IndexFunc(entries, func(e api.ExportedEntry) bool { return e.Form == form })
	}
	hasMarks := slices.ContainsFunc(entries, func(e api.ExportedEntry) bool { return e.Marks != api.ExportMarks{} })
	hasExplicit, hasLikely := find(api.Explicit) >= 0, find(api.LikelyBase64) >= 0
	mayBeEarlierExport := !hasMarks && (hasExplicit || hasLikely)
	if i := find(api.Ambiguous); i >= 0 && !mayBeEarlierExport {
		e := entries[i]
		return exit.Errorf(exit.Usage, "line %d: the value of %s may be plain text or base64; nothing was written\n"+
			`if it is plain text, rename "value" to "value_text"; if each "value" is base64, as in an export, add --base64`,
			e.Line, escape.Short(e.Key))
	}
	if hasLikely && !hasExplicit {
		a.warn(`each "value" is read as base64: if the values are plain text, name them "value_text"`)
	}
	return nil
}

// mayBeCut reports whether the entries end as an export does that has lost its last lines. A whole
// export of a release before 0.13 ends like that too.
func mayBeCut(entries []api.ExportedEntry) bool {
	if len(entries) == 0 {
		return false // This case has a flag of its own, --allow-empty.
	}
	last := entries[len(entries)-1]
	return !last.InList && !last.Marks.IsLast && last.Form != api.Handwritten
}

// checkEnd returns an error if a replacement would delete a key that a cut may have taken from the
// input. Exports are sorted by key, so such a key sorts after the last one that is left.
func (a *app) checkEnd(entries []api.ExportedEntry, changes []mapChange) error {
	if !mayBeCut(entries) {
		return nil
	}
	last := entries[len(entries)-1]
	doubt := fmt.Sprintf(`the input may be cut off after line %d, whose entry lacks "last_entry":true`, last.Line)
	var endangered []string
	for _, change := range changes {
		if change.isUnlisted() && change.Key > last.Key {
			endangered = append(endangered, change.Key)
		}
	}
	if len(endangered) == 0 {
		a.warn(doubt + "; exports before release 0.13 and filtered ones lack that field too")
		return nil
	}
	return exit.Errorf(exit.Usage, "%s, and --replace would delete %s that could have followed, such as %s; nothing was written\n"+
		"exports before release 0.13 and filtered ones lack that field too: if the input is whole, add --assume-whole; "+
		"to keep the keys that it lacks, leave out --replace",
		doubt, cli.CountOf(len(endangered), "key", "keys"), escape.Short(endangered[0]))
}
