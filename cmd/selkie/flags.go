package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// This file reports flags that have no effect or contradict each other.

// effectsOfEmpty says what commands do if one of these flags is empty, which usually comes from an
// unset shell variable.
var effectsOfEmpty = map[string]string{
	"admin":            "the command looks for an agent on this machine",
	"admin-tls-ca":     "it has no effect",
	"admin-token-file": "it has no effect",
	"key-file":         "no key is used",
	"name":             "all names match",
	"status":           "all states match",
}

// warnOfFlags gives the warnings that apply to every command.
func (a *app) warnOfFlags(c *cobra.Command) {
	if c.Name() == "agent" {
		return // it writes its warnings to the log
	}
	a.warn(cli.FlagWarnings(c.Flags())...)
	c.Flags().Visit(func(f *pflag.Flag) {
		isEmpty := f.Value.String() == "" || f.Name == "admin" && strings.TrimSpace(a.admin) == ""
		if list, ok := f.Value.(pflag.SliceValue); ok {
			isEmpty = len(list.GetSlice()) == 0
		}
		if effect := effectsOfEmpty[f.Name]; isEmpty && effect != "" {
			a.warn(fmt.Sprintf("--%s is empty, so %s", f.Name, effect))
		}
	})
}

// warnOfIgnored warns of those flags that the user has given. The condition continues "--flag has
// no effect".
func (a *app) warnOfIgnored(c *cobra.Command, condition string, flags ...string) {
	for _, name := range givenFlags(c, flags) {
		a.warn(fmt.Sprintf("--%s has no effect %s", name, condition))
	}
}

// checkExclusive returns an error if the user has given more than one of some flags.
func checkExclusive(c *cobra.Command, flags ...string) error {
	if given := givenFlags(c, flags); len(given) > 1 {
		return exit.Errorf(exit.Usage, "--%s cannot be combined with --%s", given[0], given[1])
	}
	return nil
}

func givenFlags(c *cobra.Command, flags []string) []string {
	return slices.DeleteFunc(slices.Clone(flags), func(name string) bool { return !c.Flags().Changed(name) })
}
