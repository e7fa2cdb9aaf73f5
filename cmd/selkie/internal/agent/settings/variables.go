package settings

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/input"
	"github.com/spf13/pflag"
)

// This file reads settings from environment variables. Env files, such as Docker's, leave quotes,
// comments and carriage returns in the values. These are stripped where they cannot be intended,
// and otherwise kept with a warning.

// osEnvironment returns the settings in the variables of this process.
func osEnvironment() layer { return environment(os.Getenv) }

// environment returns the settings in variables such as SELKIE_BIND. Empty ones are ignored.
func environment(getenv func(string) string) layer {
	l := layer{values: make(map[string][]string), call: variable}
	knownFlags().VisitAll(func(flag *pflag.Flag) {
		if value := getenv(variable(flag.Name)); value != "" && !flag.Hidden {
			if values := l.readVariable(flag.Name, value); len(values) > 0 {
				l.values[flag.Name] = values
			}
		}
	})
	return l
}

func (l *layer) readVariable(flag, value string) []string {
	name, trimmed := variable(flag), input.Trim(value)
	unquoted, isQuoted := input.Unquote(trimmed)
	switch {
	case flag == "cluster":
		l.warnOfQuotes(name, value)
		return []string{value}
	case flag == "name":
		l.warnOfQuotes(name, trimmed)
		value = trimmed
	case flag == "join":
		return l.splitJoins(unquoted)
	case flag == "service" || flag == "check-option" || flag == "forwarded-port" || flag == "tls-peer" || flag == "voters":
		return splitServices(input.Bare(value))
	case flag == "check":
		return splitChecks(unquoted)
	case flag == "tag":
		if isQuoted {
			l.warn("%s: the quotes around its value are dropped", name)
		}
		return l.splitTags(unquoted)
	case flag == "on-event" || flag == "on-query":
		if value = trimmed; isQuoted && strings.Contains(unquoted, " ") && !safefile.Exists(unquoted) {
			l.warn("%s %.80q: because of the quotes, the shell takes all of it for the name of a program", name, value)
		}
	case slices.Contains(pathFlags, flag) && safefile.Exists(value):
		if value != unquoted {
			l.warn("%s %.80q: the quotes or blanks are part of the path, since such a file exists", name, value)
		}
	case slices.Contains(pathFlags, flag):
		value = unquoted
		l.warnOfQuotes(name, value)
	default:
		value = input.Bare(value)
	}
	if value == "" {
		return nil
	}
	return []string{value}
}

// warnOfQuotes warns of quotes or a comment in a text that is taken as it is.
func (l *layer) warnOfQuotes(name, text string) {
	before, comment := input.CutComment(text)
	if _, isQuoted := input.Unquote(before); isQuoted {
		l.warn("%s: the quotes are part of the value %.80q", name, text)
	} else if comment != "" && before != "" {
		l.warn("%s: what follows # is part of the value %.80q", name, text)
	}
}

func (l *layer) splitTags(value string) (tags []string) {
	for part := range strings.SplitSeq(value, ",") {
		if tag, _ := input.Unquote(input.Trim(part)); tag != "" {
			_, text, _ := strings.Cut(tag, "=")
			l.warnOfQuotes(variable("tag"), text)
			if severalTags.MatchString(tag) {
				l.warn("%s: %.80q is one tag: put commas between tags", variable("tag"), tag)
			}
			tags = append(tags, tag)
		}
	}
	for _, warning := range cli.TagWarnings(variable("tag"), tags) {
		l.warn("%s", warning)
	}
	return tags
}

func (l *layer) splitJoins(value string) (joins []string) {
	var lines []string
	for _, line := range input.Lines(value) {
		lines = append(lines, input.Bare(line))
	}
	if bare := strings.Join(lines, ","); !strings.Contains(bare, "=") { // The value has no command and no path.
		value = bare
	}
	command := ""
	for part := range strings.SplitSeq(value, ",") {
		join, _ := input.Unquote(input.Trim(part))
		if join == "" {
			continue
		}
		if command != "" && !strings.ContainsAny(join, ":=+") {
			l.warn("%s: the comma ends %.80q, and %.80q is a seed: put a command with commas into the config file", variable("join"), command, join)
		}
		if _, ok := input.CutKeyword(join, "exec="); ok {
			command = join
		}
		joins = append(joins, join)
	}
	return joins
}

func splitServices(value string) (services []string) {
	for _, part := range strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == '\n' }) {
		if service := input.Bare(part); service != "" {
			services = append(services, service)
		}
	}
	return services
}

// nextCheck matches the beginning of a check after another one. Other commas are part of a URL or a
// command.
var nextCheck = regexp.MustCompile(`(?i)[,\n]\s*["']?[\w.:\[\]-]+=(\w+://|exec=)`)

func splitChecks(value string) (checks []string) {
	for value != "" {
		part, rest := value, ""
		if at := nextCheck.FindStringIndex(value); at != nil {
			part = value[:at[0]]
			rest = value[at[0]+1:]
		}
		if check, _ := input.Unquote(input.Trim(part)); check != "" {
			checks = append(checks, check)
		}
		value = rest
	}
	return checks
}

// variable returns the name of the variable for a flag.
func variable(flag string) string {
	return "SELKIE_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// otherVariable matches the variables that are not meant as settings: the token, the commands' CA,
// those that selkie gives to the commands that it runs, the switches of its tests, and those that
// Kubernetes sets for a service whose name begins with selkie.
var otherVariable = regexp.MustCompile(`^SELKIE_(ADMIN_TOKEN|ADMIN_TLS_CA|EVENT|MEMBER|INFORMED|LEASE_TOKEN|REAL|LONG|LARGE|UNSHARED|` +
	`(\w+_)?(SERVICE_(HOST|PORT\w*)|PORT(_\d+_\w+)?))$`)

// unknownVariables returns the variables that look like settings and are not. Each maps to the name
// that was probably meant, or to "".
func unknownVariables(environ []string) map[string]string {
	names := cli.FlagNames(knownFlags())
	meant := make(map[string]string)
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		word, ours := input.CutKeyword(input.Trim(name), "SELKIE_")
		if !ours || value == "" || otherVariable.MatchString(name) {
			continue
		}
		switch flag := cli.Nearest(word, names); {
		case flag == "":
			meant[name] = ""
		case name != variable(flag):
			meant[name] = variable(flag)
		}
	}
	return meant
}
