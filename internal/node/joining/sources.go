package joining

import "github.com/selkie-go/selkie/swim"

// sources holds the members heard from before the node had its cluster's maps. The value says
// whether the member's entries have been copied. The zero value is empty.
type sources map[swim.ID]bool

// maxNoted limits how many uncopied sources are recorded. The earliest are kept, because the node
// joined through them.
const maxNoted = 64

func (s *sources) note(id swim.ID, isCopied bool) {
	if *s == nil {
		*s = make(sources)
	}
	was, isKnown := (*s)[id]
	if isKnown || len(*s) < maxNoted || (isCopied && len(*s) < 2*maxNoted) {
		(*s)[id] = was || isCopied
	}
}

// lacking returns the oldest uncopied source for which matters is true. It returns zero if there is
// none, or if an older source was copied, which would have had the same entries.
func (s sources) lacking(matters func(swim.ID) bool) swim.ID {
	var oldest swim.ID
	for id, isCopied := range s {
		if (isCopied || matters(id)) && (oldest == swim.ID{} || id.Generation() < oldest.Generation()) {
			oldest = id
		}
	}
	if s[oldest] {
		return swim.ID{}
	}
	return oldest
}

// hasAny reports whether matches is true of a source, be it copied or not.
func (s sources) hasAny(matches func(swim.ID) bool) bool {
	for id := range s {
		if matches(id) {
			return true
		}
	}
	return false
}
