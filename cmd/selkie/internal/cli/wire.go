package cli

import (
	"slices"

	"github.com/selkie-go/selkie"
	"github.com/spf13/pflag"
)

// A WireFlag is the value of --wire.
type WireFlag struct{ Name string }

// WireWords are the values of the flag, in the order of [selkie.Wire].
var WireWords = []string{selkie.WireCompact.String(), selkie.WireFoca.String(), selkie.WireFocaPostcard.String()}

// On adds the flag to a set of flags.
func (w *WireFlag) On(f *pflag.FlagSet, usage string, more ...string) {
	w.Name = WireWords[0]
	f.Var(&choice{&w.Name, slices.Concat(WireWords, more)}, "wire", usage)
}

// Wire returns the chosen format.
func (w *WireFlag) Wire() selkie.Wire {
	return selkie.Wire(slices.Index(WireWords, w.Name))
}
