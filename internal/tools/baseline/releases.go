package baseline

import (
	"fmt"
	"regexp"
	"strings"
)

// releasesFile lists the releases, oldest first. It is in another module, so it is read as text.
const releasesFile = "test/heavy/releases/version.go"

// releaseLine matches an entry of that list: a git revision, and the version in a comment unless
// the revision is a tag.
var releaseLine = regexp.MustCompile(`(?m)^\t\{Name: "([^"]+)".*\},(?: *// (\d\S*))?`)

// findRelease returns the git revision of a release, and the name to show for it. An empty choice
// means the latest release in the text of releasesFile. A choice that is not listed is taken as a
// revision.
func findRelease(list, choice string) (revision, name string, err error) {
	entries := releaseLine.FindAllStringSubmatch(list, -1)
	if choice == "" {
		if len(entries) == 0 {
			return "", "", fmt.Errorf("%s lists no release: choose one with -release", releasesFile)
		}
		choice = entries[len(entries)-1][1]
	}
	for _, entry := range entries {
		revision, version := entry[1], entry[2]
		if version == "" {
			version = strings.TrimPrefix(revision, "v")
		}
		if number := strings.TrimPrefix(choice, "v"); choice == revision || number == version || number+".0" == version {
			return revision, "release " + version, nil
		}
	}
	return choice, choice, nil
}
