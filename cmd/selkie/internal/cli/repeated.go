package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"
)

// RecordValues makes flags remember every value that they are given, for [FlagWarnings].
func RecordValues(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		switch v := f.Value.(type) {
		case *recordedValue, recordedList:
		case pflag.SliceValue:
			f.Value = recordedList{&recordedValue{Value: f.Value}, v}
		default:
			f.Value = &recordedValue{Value: v}
		}
	})
}

// A recordedValue remembers each use of a flag.
type recordedValue struct {
	pflag.Value
	given []string
}

func (v *recordedValue) Set(text string) error {
	err := v.Value.Set(text)
	if _, isList := v.Value.(pflag.SliceValue); !isList {
		text = v.String() // so that 60s and 1m count as the same
	}
	v.given = append(v.given, text)
	return err
}

type recordedList struct {
	*recordedValue
	pflag.SliceValue
}

// FlagWarnings describes what parsing has dropped from a command line: values that a later one has
// replaced, and flags that became the value of the flag before them.
func FlagWarnings(flags *pflag.FlagSet) (warnings []string) {
	flags.Visit(func(f *pflag.Flag) {
		var given []string
		switch v := f.Value.(type) {
		case recordedList:
			given = v.given
			if _, isTags := v.Value.(*TagsFlag); isTags {
				warnings = append(warnings, TagWarnings("--"+f.Name, given)...)
			}
		case *recordedValue:
			given = v.given
			for _, text := range given {
				if text != v.String() {
					warnings = append(warnings, fmt.Sprintf("--%s takes one value, so %.80q is ignored and the last one, %.80q, is used", f.Name, text, v))
				}
			}
		}
		for _, text := range given {
			if isFlag(flags, text) {
				warnings = append(warnings, fmt.Sprintf("--%s has taken %.80q as its value, so that flag has no effect: is a value missing?", f.Name, text))
			}
		}
	})
	return warnings
}

func isFlag(flags *pflag.FlagSet, text string) bool {
	text, _, _ = strings.Cut(text, "=")
	if name, isLong := strings.CutPrefix(text, "--"); isLong {
		return flags.Lookup(name) != nil
	}
	return len(text) == 2 && text[0] == '-' && flags.ShorthandLookup(text[1:]) != nil
}

// TagWarnings describes the key=value pairs of a setting that a later pair with the same key
// replaces.
func TagWarnings(setting string, tags []string) (warnings []string) {
	latest := make(map[string]string)
	for _, tag := range tags {
		key, _, _ := strings.Cut(tag, "=")
		if earlier, ok := latest[key]; ok && earlier != tag {
			warnings = append(warnings, fmt.Sprintf("%s takes one value per key, so %.80q is ignored in favour of %.80q", setting, earlier, tag))
		}
		latest[key] = tag
	}
	return warnings
}

// GivenValues returns all recorded values of a flag that takes one value.
func GivenValues(flags *pflag.FlagSet, name string) []string {
	if v, ok := flags.Lookup(name).Value.(*recordedValue); ok {
		return v.given
	}
	return nil
}
