package main

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestNotesAreTheSectionOfTheVersion(t *testing.T) {
	repository := fstest.MapFS{
		"CHANGELOG.md": {Data: []byte("# Changelog\n\n## Unreleased\n\nLater, 0.7.0.\n\n## 0.6.0\n\n## 0.5.0-rc.1\n\nTry it.\n\n" +
			"## [0.4.10] - 2030-01-02\r\n\r\n### Added\n\n[More](docs/a.md#b).\n\n## 0.4.0\n\nFirst.\n")},
		"docs/a.md": {},
	}
	for version, want := range map[string]string{
		"v0.4.0": "First.\n", "v0.5.0-rc.1": "Try it.\n", "v0.4.10": "### Added\n\n[More](" + home + "/blob/v0.4.10/docs/a.md#b).\n",
	} {
		got, err := notes(repository, version)
		assert.Must(t, err)
		assert.Equal(t, version, got, want)
	}
	for _, version := range []string{"v0.4.1", "v0.5.0", "v0.6.0", "v0.7.0"} {
		if got, err := notes(repository, version); err == nil {
			t.Errorf("%s has the notes %q, want an error", version, got)
		}
	}
}

func TestLinksOfAPageLeadToTheTag(t *testing.T) {
	repository := fstest.MapFS{
		"README.md":  {Data: []byte("![a](docs/a.png) [b](docs) [c](#limits) [d](https://go.dev)")},
		"BROKEN.md":  {Data: []byte("[a](docs/none.md)")},
		"docs/a.png": {},
	}
	got, err := page(repository, "v1.0.0", "README.md")
	assert.Must(t, err)
	assert.Equal(t, "page", strings.ReplaceAll(got, home, ""),
		"![a](/raw/v1.0.0/docs/a.png) [b](/tree/v1.0.0/docs) [c](/blob/v1.0.0/README.md#limits) [d](https://go.dev)")
	_, err = page(repository, "v1.0.0", "BROKEN.md")
	assert.WantError(t, "a broken link", err, fs.ErrNotExist)
}

func TestShippedPagesCanBeReleased(t *testing.T) {
	repository := os.DirFS("../../..")
	readme, err := page(repository, "v0.3.0", "README.md")
	assert.Must(t, err)
	if strings.Contains(readme, "is published") {
		t.Error("the README of a release would say that nothing is published")
	}
	_, err = notes(repository, "v0.3.0")
	assert.Must(t, err)
}
