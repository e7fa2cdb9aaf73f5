package releases

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// stepsPage has a section with the upgrade steps from the latest release.
const stepsPage = "docs/migrate/releases.md"

// intentions maps each intended break or changed answer to words of its upgrade step.
type intentions map[string]string

func (i intentions) names() names {
	all := make(names)
	for name := range i {
		all[name] = true
	}
	return all
}

// The other tests accept a difference from the latest release only if it is listed. This one
// accepts the listing only if the manual has a step for it.
func TestEachIntendedBreakHasAnUpgradeStep(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(repository, stepsPage))
	assert.Must(t, err)
	files, err := filepath.Glob(filepath.Join(breaksDir, "*.txt"))
	assert.Must(t, err)
	lists := map[string]intentions{changesFile: readChanges(t)}
	for _, file := range files {
		lists[file] = readBreaks(t, file)
	}
	for file, intended := range lists {
		for _, complaint := range missingSteps(string(page), latestVersion, intended) {
			t.Errorf("%s: %s", file, complaint)
		}
	}
}

// missingSteps complains of each break whose words are not in the section of a page that has the
// steps from a version. Line breaks do not matter.
func missingSteps(page, version string, intended intentions) (complaints []string) {
	heading := "From " + strings.Join(strings.Split(version, ".")[:2], ".")
	_, section, _ := strings.Cut(page, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	section = strings.Join(strings.Fields(section), " ")
	for _, name := range lost(intended.names(), nil) {
		if words := intended[name]; !strings.Contains(section, words) {
			complaints = append(complaints, fmt.Sprintf("%s: the section %q of %s lacks %s", name, heading, stepsPage, words))
		}
	}
	return complaints
}

func TestStepCountsOnlyInTheSectionOfTheLatestRelease(t *testing.T) {
	const page = "# Steps\n\nSee `Above`.\n\n" +
		"## From 0.11\n\nReplace `Node.Old`, and\nrestart.\n\n### Go\n\n`Config.OldName`\n\n" +
		"## From 0.1\n\nReplace `Below`.\n"
	for _, test := range []struct {
		version, words string
		hasStep        bool
	}{
		{"0.11.0", "`Node.Old`", true},
		{"0.11.2", "`Node.Old`", true},
		{"0.11.0", "and restart", true},
		{"0.11.0", "`Config.OldName`", true},
		{"0.11.0", "`Config.Old`", false},
		{"0.11.0", "`Above`", false},
		{"0.11.0", "`Below`", false},
		{"0.1.0", "`Below`", true},
		{"0.1.0", "`Node.Old`", false},
		{"0.12.0", "`Node.Old`", false},
	} {
		complaints := missingSteps(page, test.version, intentions{"a break": test.words})
		assert.Equal(t, test.words+" is a step from "+test.version, len(complaints) == 0, test.hasStep)
	}
}

func TestMissingStepIsExplained(t *testing.T) {
	assert.Equal(t, "complaints", missingSteps("", "0.11.0", intentions{"selkie: Old: removed": "`Old`"}), []string{
		`selkie: Old: removed: the section "From 0.11" of docs/migrate/releases.md lacks ` + "`Old`",
	})
}
