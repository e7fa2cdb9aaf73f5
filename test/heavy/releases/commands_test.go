package releases

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestCommandsAndFlagsAreKept(t *testing.T) { guard(t, "commands", commands, lostCommands) }

var (
	examples    = regexp.MustCompile(`(?m)^Examples:\n(?:.+\n)*`)
	commandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z0-9-]*) `)
	flagLine    = regexp.MustCompile(`(?m)^  (?:(-\w),|   ) (--[\w-]+)(?: (\S+))?`)
)

// hiddenCommands are not in any help. The hidden flag --while-input is used by each Agent.
var hiddenCommands = []string{"man"}

// commands returns the flags of each command, as its help lists them.
func commands(t *testing.T, v *Version) map[string]names {
	found := make(map[string]names)
	fullHelp := []string{"help", "--all"}
	var visit func(command string)
	visit = func(command string) {
		help := v.Run(t, slices.Concat(fullHelp, strings.Fields(command)[1:])...)
		_, usage, _ := strings.Cut(help, "Usage:\n")
		usage = examples.ReplaceAllString(usage, "") // An example may begin with another program.
		if found[command] = flagsIn(usage); !found[command]["--help"] {
			t.Fatalf("cannot read the help of %s:\n%s", command, help)
		}
		for _, match := range commandLine.FindAllStringSubmatch(usage, -1) {
			if match[1] != "selkie" {
				visit(command + " " + match[1])
			}
		}
	}
	visit("selkie")
	for _, name := range hiddenCommands {
		if _, err := run(v.dir, v.binary, name, "--help"); err == nil {
			visit("selkie " + name)
		}
	}
	return found
}

// flagsIn returns the flags in a help, their short forms, and the choices of their values.
func flagsIn(usage string) names {
	flags := make(names)
	for _, match := range flagLine.FindAllStringSubmatch(usage, -1) {
		short, long, value := match[1], match[2], match[3]
		flags[long] = true
		if short != "" {
			flags[short+" for "+long] = true
		}
		switch {
		case value == "":
			flags[long+" without a value"] = true
		case strings.Contains(value, "|"):
			for choice := range strings.SplitSeq(value, "|") {
				flags[long+" "+choice] = true
			}
		default:
			flags[long+" with a value"] = true
		}
	}
	return flags
}

func lostCommands(old, current map[string]names) (breaks []string) {
	for command, flags := range old {
		if current[command] == nil {
			breaks = append(breaks, command)
			continue
		}
		for _, flag := range lost(flags, current[command]) {
			breaks = append(breaks, command+" "+flag)
		}
	}
	return breaks
}
