package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// This file explains mistakes in command lines, variables and config files, and suggests corrections.

// explainArgs makes a command and all below it explain wrong arguments.
func explainArgs(c *cobra.Command) {
	c.SuggestionsMinimumDistance = 2
	switch check := c.Args; {
	case c.RunE == nil && c.HasSubCommands():
		c.Args, c.DisableFlagsInUseLine = cobra.ArbitraryArgs, true
		c.RunE = func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				return noCommand(c, args[0])
			}
			return c.Help()
		}
	case check != nil:
		c.Args = func(c *cobra.Command, args []string) error {
			if check(c, args) == nil {
				return nil
			}
			_, takes, _ := strings.Cut(c.Use, " ")
			if takes == "" || strings.HasPrefix(takes, "--") {
				return fail(exitUsage, "%s takes no arguments, and %q is one%s", called(c), args[0], c.Annotations[instead])
			}
			got := "nothing"
			if len(args) > 0 {
				got = countOf(len(args), "argument", "arguments")
			}
			return fail(exitUsage, "%s takes %s, and got %s", called(c), takes, got)
		}
	}
	for _, below := range c.Commands() {
		explainArgs(below)
	}
}

func noCommand(c *cobra.Command, name string) error {
	return fail(exitUsage, "%s has no command %q%s", called(c), name, didYouMean(c.SuggestionsFor(name)...))
}

// called returns the name of a command without "selkie ".
func called(c *cobra.Command) string { return strings.TrimPrefix(c.CommandPath(), "selkie ") }

// explainHelp makes the help command fail for unknown commands.
func explainHelp(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	print := help.Run
	help.Run = nil
	help.RunE = func(c *cobra.Command, args []string) error {
		if found, rest, _ := root.Find(args); len(rest) > 0 {
			return noCommand(found, rest[0])
		}
		print(c, args)
		return nil
	}
}

// instead is the annotation with the hint of a command that got an argument although it takes none.
const instead = "instead"

// otherwise returns this annotation.
func otherwise(text string) map[string]string { return map[string]string{instead: ": " + text} }

// explainFlag explains a wrong flag.
func explainFlag(c *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && unknown.GetSpecifiedShortnames() == "" {
		meant := nearest(unknown.GetSpecifiedName(), flagNames(c.Flags()))
		if meant != "" {
			meant = "--" + meant
		}
		return fail(exitUsage, "%s has no flag --%s%s", called(c), unknown.GetSpecifiedName(), didYouMean(meant))
	}
	if wrong, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return fail(exitUsage, "--%s: %w", wrong.GetFlag().Name, wrongValue(wrong.GetFlag(), wrong.GetValue(), errors.Unwrap(wrong)))
	}
	return err
}

// flagNames returns the names of the flags that are not hidden.
func flagNames(flags *pflag.FlagSet) (names []string) {
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	return names
}

// wrongValue explains a wrong value of a flag.
func wrongValue(flag *pflag.Flag, value string, err error) error {
	switch flag.Value.Type() {
	case "duration":
		return fmt.Errorf("%q is not a duration such as 5s or 1m30s", value)
	case "bool":
		return fmt.Errorf("%q is neither true nor false", value)
	case "int", "uint", "int64", "uint64":
		return fmt.Errorf("%q is not a valid whole number", value)
	case "float64":
		return fmt.Errorf("%q is not a number", value)
	default:
		return err
	}
}

// didYouMean returns the end of an error with suggestions, if there are any.
func didYouMean(names ...string) string {
	if len(names) == 0 || names[0] == "" {
		return ""
	}
	return fmt.Sprintf(": did you mean %s?", strings.Join(names, " or "))
}

// synonyms are names of other programs for our settings.
var synonyms = map[string]string{
	"seed": "join", "seeds": "join", "peer": "join", "peers": "join", "nodes": "join", "startjoin": "join", "retryjoin": "join",
	"address": "bind", "addr": "bind", "bindaddr": "bind", "bindaddress": "bind", "listen": "bind", "listenaddress": "bind",
	"advertiseaddr": "advertise", "advertiseaddress": "advertise", "publicaddress": "advertise",
	"key": "key-file", "keys": "key-file", "keyring": "key-file", "encrypt": "key-file", "secret": "key-file", "secretkey": "key-file",
	"token": "admin-token-file", "admintoken": "admin-token-file", "tokenfile": "admin-token-file",
	"node": "name", "nodename": "name", "hostname": "name",
	"clustername": "cluster", "datacenter": "cluster",
	"labels": "tag", "label": "tag", "meta": "tag", "metadata": "tag",
	"dir": "data-dir", "datadirectory": "data-dir", "state": "data-dir", "statedir": "data-dir",
	"hook": "on-event", "handler": "on-event", "eventhandler": "on-event",
	"log": "log-level", "verbose": "log-level", "verbosity": "log-level", "debug": "log-level",
	"socket": "admin", "rpcaddr": "admin", "api": "admin", "http": "admin",
}

// nearest returns the name that is most similar to a word, or nothing.
func nearest(word string, names []string) string {
	plain := func(s string) string { return strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(s)) }
	word = plain(word)
	best, least := "", 1+min(2, len(word)/3)
	for _, name := range names {
		if other := synonyms[word]; other != "" && (name == other || name == other+"s") {
			return name
		}
		if d := distance(word, plain(name)); d < least {
			best, least = name, d
		}
	}
	return best
}

// distance returns how many bytes must be inserted, removed, replaced or swapped with the next one to
// turn a into b.
func distance(a, b string) int {
	rows := make([][]int, len(a)+1) // the distance of the first i bytes of a and j of b
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		for j := range rows[i] {
			switch {
			case i == 0 || j == 0:
				rows[i][j] = i + j
			case a[i-1] == b[j-1]:
				rows[i][j] = rows[i-1][j-1]
			default:
				rows[i][j] = 1 + min(rows[i-1][j-1], rows[i-1][j], rows[i][j-1])
				if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
					rows[i][j] = min(rows[i][j], 1+rows[i-2][j-2])
				}
			}
		}
	}
	return rows[len(a)][len(b)]
}
