// Package cli has what the commands and the agent share to talk to people: kinds of flags,
// suggestions for mistakes, and lists in sentences.
package cli

import (
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"
)

// Colourful reports whether colours may be written to w.
func Colourful(w io.Writer) bool {
	return os.Getenv("NO_COLOR") == "" && IsTerminal(w)
}

// IsTerminal reports whether w is a terminal with control sequences.
func IsTerminal(w io.Writer) bool { return os.Getenv("TERM") != "dumb" && IsInteractive(w) }

// IsInteractive reports whether w is a terminal of any kind.
func IsInteractive(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// ListSome returns the names of at most ten elements, and the number of the others.
func ListSome[T any](all []T, name func(T) string) string {
	const most = 10
	names := Names(all[:min(len(all), most)], name)
	if more := len(all) - most; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}

// Names returns the name of each element.
func Names[T any](all []T, name func(T) string) (names []string) {
	for _, element := range all {
		names = append(names, name(element))
	}
	return names
}

// CountOf returns a number with the singular or plural of a noun.
func CountOf(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
