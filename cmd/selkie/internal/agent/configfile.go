package agent

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/spf13/pflag"
)

// maxConfig is the largest size of the file of --config.
const maxConfig = 1 << 20

// readConfig reads the file of --config.
func readConfig(path string) (layer, error) {
	text, _, err := safefile.Read(path, maxConfig)
	if err != nil {
		return layer{}, exit.Errorf(exit.Usage, "--config: %w", err)
	}
	return parseConfig(path, text)
}

// parseConfig reads the text of the file at path. The settings have the names of the flags, except for
// the table tags.
func parseConfig(path string, text []byte) (layer, error) {
	var settings map[string]any
	if err := toml.Unmarshal(text, &settings); err != nil {
		wrong, ok := errors.AsType[*toml.DecodeError](err)
		if !ok {
			return layer{}, exit.Errorf(exit.Usage, "%s: %w", path, err)
		}
		line, _ := wrong.Position()
		said := strings.TrimPrefix(wrong.Error(), "toml: ")
		if name := settingIn(text, line); fileFlag(name) != nil {
			said += ": " + howToWrite(name)
		}
		return layer{}, exit.Errorf(exit.Usage, "%s:%d: %s", path, line, said)
	}
	l := layer{values: make(map[string][]string), call: func(flag string) string {
		if flag == "tag" {
			flag = "tags"
		}
		return fmt.Sprintf("%s:%d: %s", path, lineOf(text, flag), flag)
	}}
	inOrder := func(a, b string) int { return cmp.Compare(lineOf(text, a), lineOf(text, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(settings), inOrder) {
		flag := fileFlag(name)
		if flag == nil {
			return l, exit.Errorf(exit.Usage, "%s:%d: there is no setting %q%s", path, lineOf(text, name), name, cli.DidYouMean(cli.Nearest(name, fileSettings())))
		}
		values, ok := flagValues(flag, settings[name])
		if !ok {
			return l, exit.Errorf(exit.Usage, "%s:%d: %s", path, lineOf(text, name), howToWrite(name))
		}
		l.values[flag.Name] = values
	}
	return l, nil
}

// fileFlag returns the flag for a setting of the file, or nil.
func fileFlag(name string) *pflag.Flag {
	switch name {
	case "tag", "config":
		return nil
	case "tags":
		name = "tag"
	}
	flag := newSettings().flags.Lookup(name)
	if flag == nil || flag.Hidden {
		return nil
	}
	return flag
}

// fileSettings returns the names of all settings.
func fileSettings() []string {
	names := append([]string{"tags"}, cli.FlagNames(newSettings().flags)...)
	return slices.DeleteFunc(names, func(name string) bool { return fileFlag(name) == nil })
}

// flagValues returns a value of the file as the values of a flag. It is not ok if the type is wrong.
func flagValues(flag *pflag.Flag, value any) (values []string, ok bool) {
	want := flag.Value.Type()
	switch v := value.(type) {
	case string:
		return []string{v}, !slices.Contains([]string{"stringArray", "bool", "int", "key=value"}, want)
	case bool:
		return []string{fmt.Sprint(v)}, want == "bool"
	case int64:
		return []string{fmt.Sprint(v)}, want == "int"
	case []any:
		for _, element := range v {
			text, isText := element.(string)
			if !isText {
				return nil, false
			}
			values = append(values, text)
		}
		return values, want == "stringArray"
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			text, isText := v[key].(string)
			if !isText {
				return nil, false
			}
			values = append(values, key+"="+text)
		}
		return values, want == "key=value"
	}
	return nil, false
}

// howToWrite explains how a setting is written.
func howToWrite(setting string) string {
	what, example := "a text in quotes", `"..."`
	switch fileFlag(setting).Value.Type() {
	case "stringArray":
		what, example = "a list of texts", `["..."]`
	case "key=value":
		what, example = "a table of texts", `{zone = "b"}`
	case "bool":
		what, example = "true or false", "true"
	case "int":
		what, example = "a number", "2"
	case "duration":
		what, example = "a duration in quotes", `"5s"`
	}
	return fmt.Sprintf("%s is %s: %[1]s = %[3]s", setting, what, example)
}

// settingIn returns the setting in a line of a file. The first line is 1.
func settingIn(text []byte, line int) string {
	lines := strings.Split(string(text), "\n")
	name := strings.TrimLeft(lines[min(line, len(lines))-1], " \t[")
	if end := strings.IndexAny(name, " \t=:]."); end >= 0 {
		name = name[:end]
	}
	return name
}

// lineOf returns the line of a file in which a setting begins, or 0.
func lineOf(text []byte, setting string) int {
	for i := range strings.Count(string(text), "\n") + 1 {
		if settingIn(text, i+1) == setting {
			return i + 1
		}
	}
	return 0
}
