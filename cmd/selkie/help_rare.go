package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/settings"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// This file says what the default help leaves to 'selkie help --all'. Completion, suggestions, the
// man pages and the reference page always have everything.

var (
	rareCommands   = []string{"owners", "forget", "access", "ping", "reachability", "decode"}
	rareAgentFlags = []string{
		"strict-bootstrap", "transport", "max-packet", "wire",
		"tls-cert", "tls-key", "tls-ca", "tls-peer", settings.ReadableFlag,
		"check-interval", "check-option", "forwarded-port", "dns-domain", "dns-public", "lease-ttl",
		"longest-pause", "restart-grace", "ignore-refusals", "probe-period", "probe-rtt", "suspicion",
		"admin-tls-cert", "admin-tls-key", "log-changes",
	}
)

// helpSections returns the commands and flags that the help of a command lists, and a note on those
// that it leaves out.
func helpSections(c *cobra.Command, all bool) (commands []section[*cobra.Command], flags []section[*pflag.Flag], note []string) {
	commands, flags = commandSections(c), flagSections(c)
	switch {
	case all:
	case !c.HasParent():
		commands = without(commands, func(c *cobra.Command) bool { return slices.Contains(rareCommands, c.Name()) })
		note = []string{"Run 'selkie help --all' for the other commands: " + strings.Join(rareCommands, ", ") + "."}
	case c.Name() == "agent":
		flags = without(flags, func(f *pflag.Flag) bool { return slices.Contains(rareAgentFlags, f.Name) })
		note = []string{fmt.Sprintf("Run 'selkie help --all agent' to see %d more flags, such as those for TLS and the protocol's timing.", len(rareAgentFlags))}
	}
	return commands, flags, note
}

// without removes the rare items from some sections, and then the sections that are empty.
func without[T any](sections []section[T], isRare func(T) bool) []section[T] {
	for i := range sections {
		sections[i].items = slices.DeleteFunc(sections[i].items, isRare)
	}
	return slices.DeleteFunc(sections, func(s section[T]) bool { return len(s.items) == 0 })
}
