package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/input"
	"github.com/spf13/pflag"
)

// Choice returns a flag that takes one of some words in any letter case, and stores it in value.
func Choice(value *string, words []string) pflag.Value { return &choice{value, words} }

type choice struct {
	value *string
	words []string
}

func (c *choice) String() string { return *c.value }

func (c *choice) Set(s string) error {
	if s = strings.ToLower(input.Bare(s)); !slices.Contains(c.words, s) {
		return fmt.Errorf("must be one of %s", strings.Join(c.words, ", "))
	}
	*c.value = s
	return nil
}

func (c *choice) Type() string { return strings.Join(c.words, "|") }

// Truth returns the value of a word such as "yes" or "off". It is not ok for any other word.
func Truth(word string) (value, ok bool) {
	switch strings.ToLower(word) {
	case "true", "yes", "on", "1":
		return true, true
	case "false", "no", "off", "0":
		return false, true
	}
	return false, false
}

// Forgive makes the booleans, numbers and durations of a set take any letter case, and blanks or
// quotes around them.
func Forgive(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		if !slices.Contains([]string{"bool", "int", "duration"}, f.Value.Type()) {
			return
		}
		f.Value = forgiving{f.Value}
	})
}

type forgiving struct{ pflag.Value }

func (f forgiving) Set(s string) error { return f.Value.Set(strings.ToLower(input.Bare(s))) }
