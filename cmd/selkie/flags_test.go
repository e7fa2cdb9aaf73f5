package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// twoValues returns two different values that a flag accepts.
func twoValues(f *pflag.Flag) []string {
	switch kind := f.Value.Type(); {
	case kind == "bool":
		return []string{"false", "true"}
	case kind == "int":
		return []string{"1", "2"}
	case kind == "duration":
		return []string{"1s", "2s"}
	case strings.Contains(kind, "|"):
		return strings.Split(kind, "|")[:2]
	default:
		return []string{"a=1", "b=2"}
	}
}

func TestEveryRepeatedFlagIsCombinedOrWarnedAbout(t *testing.T) {
	checked := 0
	for rest := []*cobra.Command{new(app).root()}; len(rest) > 0; rest = append(rest[1:], rest[0].Commands()...) {
		c := rest[0]
		c.Flags().VisitAll(func(f *pflag.Flag) {
			checked++
			name, values := "--"+f.Name, twoValues(f)
			assert.Must(t, c.Flags().Parse([]string{name + "=" + values[0], name + "=" + values[1]}))
			hasWarning := slices.ContainsFunc(cli.FlagWarnings(c.Flags()), func(w string) bool { return strings.HasPrefix(w, name+" ") })
			list, isList := f.Value.(pflag.SliceValue)
			if hasWarning == isList || isList && !slices.Equal(list.GetSlice(), values) || !isList && f.Value.String() != values[1] {
				t.Errorf("%s %s with %q is %v; warning: %v", c.CommandPath(), name, values, f.Value, hasWarning)
			}
		})
	}
	if checked < 150 {
		t.Errorf("only %d flags were found", checked)
	}
}
