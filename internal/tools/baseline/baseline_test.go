package baseline

import (
	"regexp"
	"testing"
)

// This test fails if the constants that name the release move or change their form.
func TestLatestReleaseIsFoundInTheRepository(t *testing.T) {
	revision, name, err := latestRelease("../../..")
	if err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`^([0-9a-f]+|v\S+)$`).MatchString(revision) {
		t.Errorf("got the revision %q, want a commit or a tag", revision)
	}
	if !regexp.MustCompile(`^release \d+\.\d+\.\d+`).MatchString(name) {
		t.Errorf("got the name %q, want a release with a version number", name)
	}
}
