package api

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/selkie-go/selkie/internal/escape"
)

// Whole returns a regular expression that must match the whole text.
func Whole(pattern string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(pattern); err != nil {
		return nil, err
	}
	return regexp.Compile(`^(?:` + pattern + `)$`)
}

// A TagFilter chooses members by the values of their tags. An empty one chooses all.
type TagFilter map[string]*regexp.Regexp

// maxFilter limits the bytes of all keys and patterns of a filter that [NewTagFilter] returns.
const maxFilter = 4096

// NewTagFilter returns the filter with a regular expression for each key.
func NewTagFilter(patterns map[string]string) (TagFilter, error) {
	filter, size := make(TagFilter), 0
	for _, key := range slices.Sorted(maps.Keys(patterns)) {
		if size += len(key) + len(patterns[key]); size > maxFilter {
			return nil, fmt.Errorf("the keys and patterns have more than %d bytes", maxFilter)
		}
		var err error
		if filter[key], err = Whole(patterns[key]); err != nil {
			return nil, fmt.Errorf("%s: %w", escape.Short(key), err)
		}
	}
	return filter, nil
}

// Matches reports whether a member has all tags of the filter. tag looks up a tag of the member.
func (f TagFilter) Matches(tag func(key string) (string, bool)) bool {
	for key, pattern := range f {
		if value, ok := tag(key); !ok || !pattern.MatchString(value) {
			return false
		}
	}
	return true
}
