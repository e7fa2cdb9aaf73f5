package repository

import (
	"os"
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

// Messages, alerts and manifests that users already have name these pages. Each must keep the
// subject for which it is named, or link to it.
func TestPagesThatReleasesNameKeepTheirSubjects(t *testing.T) {
	for page, subject := range map[string]string{
		"docs/agent/kubernetes.md":      "statefulset.yaml",
		"docs/agent/leases.md":          "](kubernetes.md#",
		"docs/agent/troubleshooting.md": "](../reference/problems.md",
		"docs/reference/problems.md":    "SelkieOutage",
		"docs/sizing.md":                "## Memory of an agent",
		"docs/internals/simulation.md":  "go run ./lab",
	} {
		if !strings.Contains(string(read(t, page)), subject) {
			t.Errorf("%s lacks %q", page, subject)
		}
	}
}

// The guide disables the server's own unit, so nothing else starts the server after a reboot.
func TestGuideToFailoversEnablesTheUnitOfTheJob(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("docs/agent/failover.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), "systemctl enable --now redis-lead") {
		t.Error("docs/agent/failover.md never enables the unit of the job")
	}
}
