package settings

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2/unstable"
	"github.com/selkie-go/selkie/cmd/selkie/internal/cli"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/input"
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

// A configReader reads the file of --config in one pass, and stops at the first mistake. It uses
// the low-level TOML parser, because the decoder does not report line numbers.
type configReader struct {
	layer
	path   string
	parser unstable.Parser

	line, counted int            // line is the number of the line that contains the byte offset counted.
	inTags        bool           // The reader is below the heading [tags].
	lines         map[string]int // lines has the line number of each setting, by the name of its flag.
	tagLines      map[string]int
}

// parseConfig reads the text of the file at path. The settings have the names of the flags, except
// for the table tags.
func parseConfig(path string, saved []byte) (layer, error) {
	text, err := input.Text(saved)
	if err != nil {
		return layer{}, exit.Errorf(exit.Usage, "%s: %w", path, err)
	}
	lines := make(map[string]int)
	r := &configReader{path: path, line: 1, lines: lines, tagLines: make(map[string]int)}
	r.values = make(map[string][]string)
	r.call = func(flag string) string { return fmt.Sprintf("%s:%d: %s", path, lines[flag], nameInFile(flag)) }
	r.parser.Reset(tidyTOML(string(text)))
	for err == nil && r.parser.NextExpression() {
		err = r.expression(r.parser.Expression())
	}
	if err == nil && r.parser.Error() != nil {
		err = r.explainSyntax(r.parser.Error())
	}
	if err != nil {
		return layer{}, exit.Errorf(exit.Usage, "%s:%d: %w", path, r.line, err)
	}
	return r.layer, nil
}

func (r *configReader) moveTo(at unstable.Range) {
	end := max(int(at.Offset), r.counted)
	r.line += bytes.Count(r.parser.Data()[r.counted:end], []byte("\n"))
	r.counted = end
}

// key returns the parts of an expression's dotted key, and moves the reader to its line.
func (r *configReader) key(e *unstable.Node) (parts []string) {
	for it := e.Key(); it.Next(); {
		r.moveTo(it.Node().Raw)
		parts = append(parts, string(it.Node().Data))
	}
	return parts
}

func (r *configReader) expression(e *unstable.Node) error {
	key := r.key(e)
	if r.inTags && e.Kind == unstable.KeyValue {
		return r.tagOfTable(key, e.Value())
	}
	flag := fileFlag(key[0])
	if flag == nil {
		return fmt.Errorf("there is no setting %.80q%s", key[0], cli.DidYouMean(cli.Nearest(key[0], fileSettings())))
	}
	isTags, first := flag.Name == "tag", r.lines[flag.Name]
	if first == 0 {
		r.lines[flag.Name] = r.line
		r.values[flag.Name] = nil
	}
	switch {
	case isTags && len(key) > 1 && e.Kind == unstable.KeyValue:
		return r.tag(key[1:], e.Value())
	case len(key) == 1 && first != 0:
		return fmt.Errorf("key %s is already defined in line %d", key[0], first)
	case len(key) == 1 && isTags && e.Kind == unstable.Table:
		r.inTags = true
		return nil
	case len(key) > 1 || e.Kind != unstable.KeyValue:
		return errors.New(howToWrite(key[0], ""))
	case isTags && e.Value().Kind == unstable.InlineTable:
		return r.inlineTags(e.Value())
	}
	values, ok := flagValues(flag, e.Value())
	if !ok {
		return errors.New(howToWrite(key[0], scalarOf(e.Value())))
	}
	r.values[flag.Name] = values
	return nil
}

func (r *configReader) inlineTags(table *unstable.Node) error {
	for it := table.Children(); it.Next(); {
		if err := r.tag(r.key(it.Node()), it.Node().Value()); err != nil {
			return err
		}
	}
	return nil
}

// tagOfTable reads a line below [tags]. A setting that is appended to the file ends up there by
// mistake. But a tag may have the name of a setting, so a string value gets only a warning.
func (r *configReader) tagOfTable(key []string, value *unstable.Node) error {
	if name := strings.ReplaceAll(key[0], "_", "-"); len(key) == 1 && fileFlag(name) != nil && !isUsualTag(name, value) {
		said := key[0] + " is below [tags], so it is a tag and not the setting: move it above [tags]"
		if value.Kind != unstable.String {
			return errors.New(said)
		}
		r.warn("%s:%d: %s, or write tags = {...} if the tag is meant", r.path, r.line, said)
	}
	return r.tag(key, value)
}

// isUsualTag reports whether a line is an ordinary tag, like service = "web", that only shares its
// name with a setting.
func isUsualTag(name string, value *unstable.Node) bool {
	return (name == "service" || name == "check") && value.Kind == unstable.String && !bytes.Contains(value.Data, []byte("="))
}

func (r *configReader) tag(key []string, value *unstable.Node) error {
	name := strings.Join(key, ".")
	switch {
	case len(key) > 1:
		return fmt.Errorf(`the name of tag %.80q has a dot, so it needs quotes: %.80[1]q = "..."`, name)
	case value.Kind != unstable.String:
		return errors.New(howToWriteTag(name, scalarOf(value)))
	case r.tagLines[name] != 0:
		return fmt.Errorf("tag %.80q is already defined in line %d", name, r.tagLines[name])
	case strings.Contains(name, "="):
		r.warn("%s:%d: the name of tag %.80q ends at its first =", r.path, r.line, name)
	}
	r.tagLines[name] = r.line
	r.values["tag"] = append(r.values["tag"], name+"="+string(value.Data))
	return nil
}

// explainSyntax moves the reader to the line of a parse error, and adds the setting's correct
// syntax to the error.
func (r *configReader) explainSyntax(err error) error {
	text := r.parser.Data()
	if wrong, ok := errors.AsType[*unstable.ParserError](err); ok && wrong.Highlight != nil {
		r.moveTo(r.parser.Range(wrong.Highlight))
	}
	line, _, _ := bytes.Cut(text[bytes.LastIndexByte(text[:r.counted], '\n')+1:], []byte("\n"))
	name := strings.TrimLeft(string(line), " [")
	if end := strings.IndexAny(name, " =:]."); end >= 0 {
		name = name[:end]
	}
	switch {
	case !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0:
		return errors.New("the line is not in UTF-8: save the file as UTF-8")
	case r.inTags && bytes.ContainsAny(line, "=:") && !strings.ContainsAny(name, `"'`):
		return fmt.Errorf("%w: %s", err, howToWriteTag(name, valueInLine(string(line))))
	case fileFlag(name) != nil:
		return fmt.Errorf("%w: %s", err, howToWrite(name, valueInLine(string(line))))
	}
	return err
}

// knownFlags returns a shared set of the agent's flags, which callers must not change.
var knownFlags = sync.OnceValue(Flags)

func nameInFile(flag string) string {
	if flag == "tag" {
		return "tags"
	}
	return flag
}

// fileFlag returns the flag for a setting of the file in any letter case, or nil.
func fileFlag(name string) *pflag.Flag {
	switch name = strings.ToLower(name); name {
	case "tag", "config":
		return nil
	case "tags":
		name = "tag"
	}
	flag := knownFlags().Lookup(name)
	if flag == nil || flag.Hidden {
		return nil
	}
	return flag
}

// fileSettings returns the names of all settings.
func fileSettings() []string {
	names := append([]string{"tags"}, cli.FlagNames(knownFlags())...)
	return slices.DeleteFunc(names, func(name string) bool { return fileFlag(name) == nil })
}

// flagValues returns a value of the file as the values of a flag. It is not ok if the type is
// wrong.
func flagValues(flag *pflag.Flag, value *unstable.Node) (values []string, ok bool) {
	text := string(value.Data)
	switch flag.Value.Type() {
	case "key=value":
		return nil, false
	case "bool":
		return []string{text}, value.Kind == unstable.Bool
	case "int":
		number, err := strconv.ParseInt(text, 0, 64)
		return []string{strconv.FormatInt(number, 10)}, value.Kind == unstable.Integer && err == nil
	case "stringArray":
		if (flag.Name == "tls-peer" || flag.Name == "voters") && value.Kind == unstable.String { // A string may list names with commas.
			return []string{text}, true
		}
		for it := value.Children(); it.Next(); {
			isPort := flag.Name == "forwarded-port" && it.Node().Kind == unstable.Integer
			if it.Node().Kind != unstable.String && !isPort {
				return nil, false
			}
			values = append(values, string(it.Node().Data))
		}
		return values, value.Kind == unstable.Array
	}
	return []string{text}, value.Kind == unstable.String
}
