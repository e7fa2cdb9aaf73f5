package repository

import (
	"regexp"
	"strings"
	"testing"
)

var (
	manualPage = regexp.MustCompile(`^(README.md|docs/.*)$`)
	oldRelease = regexp.MustCompile(`(?i)\b(releases?|members? of|agents? of) 0\.\d\b`)
)

func TestOnlyUpgradeStepsAndInternalsNameOldReleases(t *testing.T) {
	for _, s := range sources(t, ".md") {
		mayName := strings.HasPrefix(s.path, "docs/internals/") || s.path == "docs/migrate/releases.md"
		if found := oldRelease.Find(s.text); found != nil && manualPage.MatchString(s.path) && !mayName {
			t.Errorf("%s says %q", s.path, found)
		}
	}
}
