package repository

import (
	"regexp"
	"strings"
	"testing"
)

// A user who takes several modules from one commit overrides the versions that they require of each
// other, which works only if these are lower. v0.0.0 sorts after every commit, and has no tag.
func TestPublishedModulesCanBeTakenFromACommit(t *testing.T) {
	const lowest = "v0.0.0-00010101000000-000000000000"
	nested := regexp.MustCompile(`(?m)^nested=\((.+?)\)`).FindSubmatch(read(t, ".ci/release"))
	if nested == nil {
		t.Fatal(".ci/release does not list the published modules")
	}
	ours := regexp.MustCompile(`(github\.com/selkie-go/selkie\S*) (v\S+)`)
	for module := range strings.FieldsSeq(string(nested[1])) {
		for _, required := range ours.FindAllStringSubmatch(string(read(t, module+"/go.mod")), -1) {
			if required[2] != lowest {
				t.Errorf("%s requires %s, want %s", module, required[0], lowest)
			}
		}
	}
}

func TestPackagesAndImageTakeTheirVersionFromOneScript(t *testing.T) {
	for _, file := range []string{"deploy/package/build", "deploy/Dockerfile"} {
		for _, want := range []string{
			"VERSION=$(deploy/package/version)",
			"-X github.com/selkie-go/selkie.packageVersion=v$VERSION",
		} {
			if !strings.Contains(string(read(t, file)), want) {
				t.Errorf("%s lacks %s", file, want)
			}
		}
	}
}
