package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// TagsFlag is the value of --tag.
type TagsFlag map[string]string

// ParseTag splits key=value.
func ParseTag(s string) (key, value string, err error) {
	key, value, ok := strings.Cut(s, "=")
	if !ok || key == "" {
		return "", "", fmt.Errorf("%.80q is not key=value", s)
	}
	return key, value, nil
}

// Set adds a tag, or replaces its value.
func (t *TagsFlag) Set(s string) error { return t.Append(s) }

// Append implements [pflag.SliceValue].
func (t *TagsFlag) Append(s string) error {
	key, value, err := ParseTag(s)
	if err != nil {
		return err
	}
	if *t == nil {
		*t = make(TagsFlag)
	}
	(*t)[key] = value
	return nil
}

// Replace replaces all tags.
func (t *TagsFlag) Replace(tags []string) error {
	*t = nil
	for _, tag := range tags {
		if err := t.Append(tag); err != nil {
			return err
		}
	}
	return nil
}

// GetSlice returns the tags as key=value, sorted.
func (t *TagsFlag) GetSlice() []string {
	return Names(slices.Sorted(maps.Keys(*t)), func(key string) string { return key + "=" + (*t)[key] })
}

func (t *TagsFlag) String() string { return strings.Join(t.GetSlice(), " ") }

// Type returns the name of the value in the help text.
func (t *TagsFlag) Type() string { return "key=value" }
