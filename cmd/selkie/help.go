package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// This file lays out the help. The man pages and the reference page use the same groups.

const (
	helpWidth       = 100
	flagColumnWidth = 34 // a longer flag has its description on the next line
)

// addGroup adds commands below a heading. The help lists them in this order.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range commands {
		c.GroupID = title
	}
	root.AddCommand(commands...)
}

// A section is a heading with the commands or flags below it.
type section[T any] struct {
	title string
	items []T
}

// commandSections returns the visible commands directly below parent.
func commandSections(parent *cobra.Command) []section[*cobra.Command] {
	var all []section[*cobra.Command]
	for _, group := range append(slices.Clone(parent.Groups()), &cobra.Group{Title: "Commands"}) {
		commands := slices.DeleteFunc(slices.Clone(parent.Commands()), func(c *cobra.Command) bool {
			return c.GroupID != group.ID || !c.IsAvailableCommand() && c.Name() != "help"
		})
		if len(commands) > 0 {
			all = append(all, section[*cobra.Command]{group.Title, commands})
		}
	}
	return all
}

// connectionFlags are the flags with which every command finds its agent.
var connectionFlags = section[string]{"Connection flags", []string{"admin", "admin-token-file", "admin-tls-ca"}}

// flagSections returns the visible flags of a command. Those that belong to no group come first.
func flagSections(c *cobra.Command) []section[*pflag.Flag] {
	groups := []section[string]{connectionFlags}
	if c.Name() == "agent" {
		groups = agentFlagGroups
	}
	rest := cli.FlagNames(c.Flags())
	for _, group := range groups {
		rest = slices.DeleteFunc(rest, func(name string) bool { return slices.Contains(group.items, name) })
	}
	var all []section[*pflag.Flag]
	for _, group := range append([]section[string]{{"Flags", rest}}, groups...) {
		var flags []*pflag.Flag
		for _, name := range group.items {
			if f := c.Flags().Lookup(name); f != nil {
				flags = append(flags, f)
			}
		}
		if len(flags) > 0 {
			all = append(all, section[*pflag.Flag]{group.title, flags})
		}
	}
	return all
}

// valueNames has the placeholder for the value of each flag whose type does not describe it.
var valueNames = map[string]string{
	"admin": "ENDPOINT", "advertise": "ADDRESS", "bind": "ADDRESS", "dns": "ADDRESS", "listen": "ADDRESS",
	"admin-token-file": "FILE", "config": "FILE", "key-file": "FILE", "tls-ca": "FILE", "tls-cert": "FILE", "tls-key": "FILE",
	"data-dir": "DIR", "cluster": "NAME", "dns-domain": "DOMAIN", "tls-peer": "NAME", "join": "SEED", "max-packet": "BYTES",
	"on-event": "COMMAND", "on-query": "COMMAND", "service": "NAME=PORT", "check": "NAME=TARGET", "status": "STATES",
	"name": "NAME", "tag": "KEY=VALUE", "check-option": "NAME.KEY=VALUE", "metrics-token-file": "FILE", "voters": "NAMES",
	"app-token-file": "FILE", "read-token-file": "FILE", "admin-tls-ca": "FILE", "admin-tls-cert": "FILE", "admin-tls-key": "FILE",
	"forwarded-port": "PORT",
}

const valueAnnotation = "value"

// nameValue gives the value of one command's flag another placeholder than that in valueNames.
func nameValue(c *cobra.Command, flag, placeholder string) {
	c.Flags().Lookup(flag).Annotations = map[string][]string{valueAnnotation: {placeholder}}
}

// flagSyntax returns a flag as it is typed, such as "--bind ADDRESS".
func flagSyntax(f *pflag.Flag) string {
	kind := f.Value.Type() // that of a choice lists its words
	byKind := map[string]string{"duration": "DURATION", "int": "N"}
	value := cmp.Or(strings.Join(f.Annotations[valueAnnotation], ""), valueNames[f.Name], byKind[kind], kind)
	if value == "bool" {
		return "--" + f.Name
	}
	return "--" + f.Name + " " + value
}

// flagDescription returns the usage of a flag with its default.
func flagDescription(f *pflag.Flag) string {
	switch {
	case f.Name == "help":
		return "show this help"
	case f.Name == "version":
		return "print the version"
	case slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue):
		return f.Usage
	case f.Value.Type() == "string":
		return fmt.Sprintf("%s (default %q)", f.Usage, f.DefValue)
	}
	return fmt.Sprintf("%s (default %s)", f.Usage, f.DefValue)
}

// usage returns the part of the help that follows the description of a command, with all or without
// the rare commands and flags.
func usage(c *cobra.Command, all bool) string {
	commands, flags, notes := helpSections(c, all)
	lines := []string{"Usage:"}
	if !c.HasAvailableSubCommands() || c.Flags().Lookup("admin") != nil {
		lines = append(lines, "  "+c.UseLine())
	}
	if c.HasAvailableSubCommands() {
		lines = append(lines, "  "+c.CommandPath()+" COMMAND")
	}
	if c.Example != "" {
		lines = append(lines, "", "Examples:", c.Example)
	}
	for _, s := range commands {
		lines = append(lines, "", s.title+":")
		for _, below := range s.items {
			lines = append(lines, columns(below.Name(), below.Short, below.NamePadding()+4)...)
		}
	}
	for _, s := range flags {
		lines = append(lines, "", s.title+":")
		for _, f := range s.items {
			short := "    "
			if f.Shorthand != "" {
				short = "-" + f.Shorthand + ", "
			}
			lines = append(lines, columns(short+flagSyntax(f), flagDescription(f), flagColumnWidth)...)
		}
	}
	if c.HasHelpSubCommands() {
		lines = append(lines, "", "Help topics:")
		for _, topic := range c.Commands() {
			if topic.IsAdditionalHelpTopicCommand() {
				lines = append(lines, columns("selkie help "+topic.Name(), topic.Short, flagColumnWidth)...)
			}
		}
	}
	if c.HasAvailableSubCommands() {
		notes = slices.Insert(notes, 0, fmt.Sprintf("Run '%s COMMAND --help' to learn more about a command.", c.CommandPath()))
	}
	if len(notes) > 0 {
		lines = append(append(lines, ""), notes...)
	}
	return strings.Join(lines, "\n") + "\n"
}

// columns returns the lines for a term and its description, which begins at the given column.
func columns(term, description string, column int) []string {
	var lines []string
	if term = "  " + term; len(term)+2 > column {
		lines = []string{term}
		term = ""
	}
	return append(lines, cli.Wrap(fmt.Sprintf("%-*s%s", column, term, description), helpWidth, column)...)
}

// layOutHelp makes all commands use this layout, and adds --all to the help command.
func layOutHelp(root *cobra.Command) {
	help, _, _ := root.Find([]string{"help"})
	all := help.Flags().Bool("all", false, "also list the commands and flags that are rarely needed")
	root.SetUsageFunc(func(c *cobra.Command) error {
		_, err := fmt.Fprint(c.OutOrStderr(), usage(c, *all))
		return err
	})
}
