package main

import (
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A wireFlag is the value of --wire.
type wireFlag struct{ name string }

// of adds the flag to a command, which may know more formats than a node.
func (w *wireFlag) of(c *cobra.Command, usage string, more ...string) {
	w.on(c.Flags(), usage, more...)
	complete(c, "wire", func() []string { return slices.Concat(wireWords, more) })
}

// wireWords are the values of the flag, in the order of [selkie.Wire].
var wireWords = []string{selkie.WireCompact.String(), selkie.WireFoca.String(), selkie.WireFocaPostcard.String()}

// on adds the flag to a set of flags.
func (w *wireFlag) on(f *pflag.FlagSet, usage string, more ...string) {
	w.name = wireWords[0]
	f.Var(&choice{&w.name, slices.Concat(wireWords, more)}, "wire", usage)
}

func (w *wireFlag) wire() selkie.Wire {
	return selkie.Wire(slices.Index(wireWords, w.name))
}
