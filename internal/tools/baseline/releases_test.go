package baseline

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReleaseIsFoundByVersionOrRevision(t *testing.T) {
	const list = `var Releases = []*Version{
	{Name: "abc1234", NoServices: true}, // 0.2.0
	{Name: "v0.4.0"},
}

var Current = &Version{Name: "current"}
`
	for _, test := range []struct{ choice, revision, name string }{
		{"", "v0.4.0", "release 0.4.0"},
		{"0.4.0", "v0.4.0", "release 0.4.0"},
		{"0.2.0", "abc1234", "release 0.2.0"},
		{"0.2", "abc1234", "release 0.2.0"},
		{"v0.2.0", "abc1234", "release 0.2.0"},
		{"abc1234", "abc1234", "release 0.2.0"},
		{"HEAD~1", "HEAD~1", "HEAD~1"},
	} {
		revision, name, err := findRelease(list, test.choice)
		if err != nil || revision != test.revision || name != test.name {
			t.Errorf("%q: got %q, %q, %v, want %q, %q", test.choice, revision, name, err, test.revision, test.name)
		}
	}
}

// This test fails if the list of releases moves or changes its form.
func TestLatestReleaseIsFoundInTheRepository(t *testing.T) {
	list, err := os.ReadFile(filepath.Join("../../..", releasesFile))
	if err != nil {
		t.Fatal(err)
	}
	_, name, err := findRelease(string(list), "")
	if err != nil || !strings.Contains(name, ".") {
		t.Errorf("got %q, %v, want a release with a version number", name, err)
	}
}
