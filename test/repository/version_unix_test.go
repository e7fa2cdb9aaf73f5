//go:build unix

package repository

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/long"
)

// versionedTrees makes the kinds of tree that users build in. All are inside an unrelated
// repository, whose commit is newer. It prints the hash of our commit.
const versionedTrees = `
git init -q .
GIT_COMMITTER_DATE=2021-01-01T00:00:00Z git commit -q --allow-empty -m unrelated
mkdir -p copy/deploy/package archive
cp "$0/.gitattributes" copy
cp "$0/deploy/package/version" copy/deploy/package
printf '## Unreleased\n## 0.2.0\n## 0.1.0\n' >copy/CHANGELOG.md
cp -R copy clone
cd clone
git init -q .
git add .
GIT_COMMITTER_DATE=2020-02-03T06:05:06+02:00 git commit -q -m ours
git archive HEAD | tar -xf - -C ../archive
git rev-parse HEAD
`

func TestCloneAndArchiveHaveTheVersionOfTheirCommit(t *testing.T) {
	long.Only(t)
	_, err := exec.LookPath("git")
	if err != nil {
		t.Skip(err)
	}
	if !strings.Contains(string(read(t, "deploy/package/version")), "$Format:") {
		t.Skip("this tree is an archive, so its script has a commit already")
	}
	source, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	run := func(script string) string {
		t.Helper()
		sh := exec.CommandContext(t.Context(), "sh", "-ec", script, source)
		sh.Dir = dir
		sh.Env = []string{
			"PATH=" + os.Getenv("PATH"), "TZ=JST-9", "GIT_CONFIG_NOSYSTEM=1",
			"GIT_AUTHOR_NAME=test", "GIT_COMMITTER_NAME=test", "EMAIL=test@example.com",
		}
		sh.Stderr = t.Output()
		said, err := sh.Output()
		if err != nil {
			t.Fatalf("%s: %v", script, err)
		}
		return strings.TrimSpace(string(said))
	}
	want := "0.2.0+20200203040506.g" + run(versionedTrees)[:8]
	for _, tree := range []string{"clone", "archive"} {
		got := run(tree + "/deploy/package/version")
		if got != want {
			t.Errorf("the %s has version %s, want %s", tree, got, want)
		}
	}
	copied := run("copy/deploy/package/version")
	if !regexp.MustCompile(`^0\.2\.0\+\d{14}$`).MatchString(copied) || copied <= want {
		t.Errorf("the copy has version %s, want the release and the current time", copied)
	}
}
