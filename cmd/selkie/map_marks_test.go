package main

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

const (
	ambiguousLine = `{"key":"port","value":"8080"}` + "\n"
	ambiguousData = "\xf3\x4f\x34"
)

// wantRefused runs an import into the map m that must change nothing, and say some text.
func (s *subject) wantRefused(input, flags, text string) {
	s.t.Helper()
	before := maps.Collect(s.node.Map("m").All())
	code, _, said := s.runWith(input, strings.Fields("map import m "+flags)...)
	if code != exit.Usage || !strings.Contains(said, text) {
		s.t.Errorf("%q with %q: exit code %d: %s", input, flags, code, said)
	}
	assert.Equal(s.t, "the map after the refusal of "+input, maps.Collect(s.node.Map("m").All()), before)
}

func TestImportRefusesAValueThatMayBePlainText(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, _ *selkie.Node) {
		s.mustRun("", "map set m rate 100")
		lines, _ := s.mustRun("", "map list m -o jsonl")
		list, _ := s.mustRun("", "map list m -o json")
		for _, input := range []string{
			ambiguousLine,
			"[" + ambiguousLine + "]",
			`{"key":"port","value":"file"}`, // This is the base64 of a text.
			ambiguousLine + `{"key":"gone","deleted":true}`,
			ambiguousLine + `{"key":"a","value_text":"1"}`,
			ambiguousLine + `{"key":"a","value":""}`,
			lines + ambiguousLine,
			"[" + ambiguousLine + "," + list[1:],
		} {
			s.wantRefused(input, "", "the value of port may be plain text or base64")
		}
		s.wantRefused(ambiguousLine, "--dry-run", `rename "value" to "value_text"`)
		s.wantRefused(ambiguousLine, "--replace", "add --base64")
	})
}

func TestImportTakesAValueThatIsShownToBeBase64(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, _ *selkie.Node) {
		for name, test := range map[string]struct {
			input, flags string
			warns        bool
		}{
			"flag":          {input: ambiguousLine, flags: "--base64"},
			"mark":          {input: `{"key":"port","value":"8080","value_is_base64":true}`},
			"consul":        {input: `[{"key":"port","flags":0,"value":"8080"}]`},
			"beside-text":   {input: ambiguousLine + `{"key":"rate","value":"MTAw","value_text":"100"}`},
			"beside-empty":  {input: ambiguousLine + `{"key":"rate","value_text":""}`},
			"beside-binary": {input: ambiguousLine + `{"key":"rate","value":"gAA="}`, warns: true},
		} {
			s.wantSaid(test.input, "map import "+name+" "+test.flags, "value_text", test.warns)
			value, _ := s.node.Map(name).Get("port")
			assert.Equal(t, name, string(value), ambiguousData)
		}
	})
}

func TestEachLineOfAnExportIsAnEntryWithOneMeaning(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, _ *selkie.Node) {
		want := map[string][]byte{"a": []byte(ambiguousData), "b": {}, "c": []byte("8080"), "d": []byte(ambiguousData)}
		for key, value := range want {
			assert.Must(t, s.node.Map("m").Set(key, value))
		}
		export, _ := s.mustRun("", "map list m -o jsonl")
		for line := range strings.Lines(export) {
			s.mustRun(line, "map import copy")
			assert.Must(t, api.Decode([]byte(line), nil, new(api.WriteRequest)))
			assert.Must(t, api.Decode([]byte(`{"entries":[`+line+"]}"), nil, new(api.BatchRequest)))
		}
		assert.Equal(t, "the copy", maps.Collect(s.node.Map("copy").All()), want)
	})
}

func TestExportThatIsCutAnywhereDeletesNothing(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, _ *selkie.Node) {
		for key, value := range releasedEntries(true) {
			assert.Must(t, s.node.Map("m").Set(key, value))
		}
		for _, format := range []string{"json", "jsonl"} {
			export, _ := s.mustRun("", "map list m -o "+format)
			earlier, err := os.ReadFile(filepath.Join("testdata", "releases", "a3a61fe9", "settings."+format))
			assert.Must(t, err)
			for _, whole := range []string{export, string(earlier)} {
				var cut string
				for line := range strings.Lines(whole) {
					s.wantRefused(cut, "--replace", "")
					s.wantRefused(cut+line[:len(line)/2-1], "--replace", "")
					cut += line
				}
			}
		}
	})
}

func TestReplacementDeletesWhatTheInputIsKnownToLack(t *testing.T) {
	const (
		a       = `{"key":"a","value":"MQ==","value_text":"1"}` + "\n"
		c       = `{"key":"c","value":"MQ==","value_text":"1"}` + "\n"
		markedA = `{"key":"a","value":"MQ==","value_text":"1","last_entry":true}` + "\n"
	)
	withTwoAgents(t, func(t *testing.T, s *subject, _ *selkie.Node) {
		fill := func() {
			s.mustRun(a+`{"key":"b","value_text":"1"}`+c, "map import m")
		}
		for name, test := range map[string]struct {
			input, flags, want string
			warns              bool
		}{
			"a marked end":        {input: markedA, want: "a=1\n"},
			"a list":              {input: "[" + a + "]", want: "a=1\n"},
			"a handwritten file":  {input: `{"key":"a","value_text":"1"}`, want: "a=1\n"},
			"the flag":            {input: a, flags: "--assume-whole", want: "a=1\n"},
			"a key in the middle": {input: a + c, want: "a=1\nc=1\n", warns: true},
			"a listed deletion":   {input: `{"key":"c","deleted":true}{"key":"b","deleted":true}` + a, want: "a=1\n", warns: true},
		} {
			fill()
			s.wantSaid(test.input, "map import m --replace "+test.flags, "may be cut off", test.warns)
			listing, _ := s.mustRun("", "map list m")
			assert.Equal(t, name, listing, test.want)
		}
		fill()
		s.wantRefused(a, "--replace", "would delete 2 keys that could have followed, such as b")
		s.wantRefused(a, "--replace --dry-run", "add --assume-whole")
		s.wantRefused(a, "--replace --allow-empty", "add --assume-whole")
		s.wantRefused("", "--replace --assume-whole", "add --allow-empty")
		s.wantRefused(markedA+`{"key":"b","value_text":""}`, "--replace", "cut off after line 2")
		s.wantSaid(a, "map import m", "may be cut off", false)
	})
}
