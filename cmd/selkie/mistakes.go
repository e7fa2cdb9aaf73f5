package main

import (
	"errors"
	"strings"

	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// This file explains mistakes in command lines, and suggests corrections.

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
				return exit.Errorf(exit.Usage, "%s takes no arguments, and %q is one%s", called(c), args[0], c.Annotations[instead])
			}
			got := "nothing"
			if len(args) > 0 {
				got = cli.CountOf(len(args), "argument", "arguments")
			}
			return exit.Errorf(exit.Usage, "%s takes %s, and got %s", called(c), takes, got)
		}
	}
	for _, below := range c.Commands() {
		explainArgs(below)
	}
}

func noCommand(c *cobra.Command, name string) error {
	return exit.Errorf(exit.Usage, "%s has no command %q%s", called(c), name, cli.DidYouMean(c.SuggestionsFor(name)...))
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
		meant := cli.Nearest(unknown.GetSpecifiedName(), cli.FlagNames(c.Flags()))
		if meant != "" {
			meant = "--" + meant
		}
		return exit.Errorf(exit.Usage, "%s has no flag --%s%s", called(c), unknown.GetSpecifiedName(), cli.DidYouMean(meant))
	}
	if wrong, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return exit.Errorf(exit.Usage, "--%s: %w", wrong.GetFlag().Name, cli.WrongValue(wrong.GetFlag(), wrong.GetValue(), errors.Unwrap(wrong)))
	}
	return err
}
