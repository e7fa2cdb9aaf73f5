package main

import (
	"maps"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// releasedEntries returns the map that a release exported: see testdata/releases/README.md.
func releasedEntries(hasBinaryKeys bool) map[string][]byte {
	entries := map[string][]byte{
		"rate":      []byte("100"),
		"empty":     {},
		"":          []byte("no key"),
		" <a>&\"\n": []byte("é\r\n\u2028"),
		"binary":    {0, '\n', 0xff},
		"\ufffd":    []byte("replacement character"),
	}
	if hasBinaryKeys {
		entries["\xfe"] = []byte("not UTF-8")
		entries["\xff"] = []byte{0x80, 0}
	}
	return entries
}

func TestReleasedExportsAreImportedWhole(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, other *selkie.Node) {
		for _, sample := range []struct {
			release       string
			formats       []string
			hasBinaryKeys bool
		}{
			{release: "dc9418c", formats: []string{"jsonl"}},
			{release: "8c47db0", formats: []string{"jsonl"}},
			{release: "0f4ac4ff", formats: []string{"json", "jsonl"}},
			{release: "78efd21d", formats: []string{"json", "jsonl"}},
			{release: "5addad0a", formats: []string{"json", "jsonl"}, hasBinaryKeys: true},
			{release: "f488dd33", formats: []string{"json", "jsonl"}, hasBinaryKeys: true},
			{release: "10905273", formats: []string{"json", "jsonl"}, hasBinaryKeys: true},
			{release: "14a4973b", formats: []string{"json", "jsonl"}, hasBinaryKeys: true},
			{release: "70f9b73d", formats: []string{"json", "jsonl"}, hasBinaryKeys: true},
			{release: "99780154", formats: []string{"json", "jsonl"}, hasBinaryKeys: true},
			{release: "a3a61fe9", formats: []string{"json", "jsonl"}, hasBinaryKeys: true},
			{release: "1988818b", formats: []string{"json", "jsonl"}, hasBinaryKeys: true},
		} {
			for _, format := range sample.formats {
				name := sample.release + "-" + format
				file := filepath.Join("testdata", "releases", sample.release, "settings."+format)
				s.mustRun("", "map import "+name+" "+file)
				assert.Equal(t, file, maps.Collect(other.Map(name).All()), releasedEntries(sample.hasBinaryKeys))

				s.mustRun("", "map set "+name+" mistake 1")
				s.mustRun("", "map import --replace "+name+" "+file)
				assert.Equal(t, file+" as a replacement", maps.Collect(other.Map(name).All()), releasedEntries(sample.hasBinaryKeys))
			}
		}
	})
}

// Only the mark on the last line shows that no cut has taken a later key from the export.
func TestReleasedExportMarksItsEnd(t *testing.T) {
	withTwoAgents(t, func(t *testing.T, s *subject, _ *selkie.Node) {
		for release, want := range map[string]int{"a3a61fe9": exit.Usage, "1988818b": exit.Done} {
			s.mustRun(`{"key":"\ufffd\ufffd","key_bytes":"//8=","value_text":"sorts last"}`, "map import "+release)
			file := filepath.Join("testdata", "releases", release, "settings.jsonl")
			code, _, complaint := s.runWith("", "map", "import", "--replace", release, file)
			assert.Equal(t, "the exit code for "+release+" after "+complaint, code, want)
		}
	})
}
