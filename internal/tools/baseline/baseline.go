// Package baseline extracts a release from the git history, so that a benchmark can build the
// same measuring code against it and against the working tree. It needs git and tar.
package baseline

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// A Tree is a directory with the source of selkie.
type Tree struct {
	Name string // for people, such as "release 0.11.0"
	Dir  string
}

// Trees returns a git revision, which it extracts below dir, and the working tree. An empty
// revision means the latest release. The listed packages of the working tree replace those of the
// release.
func Trees(ctx context.Context, dir, revision string, packages ...string) (release, current Tree, err error) {
	top, err := Output(ctx, Command(ctx, ".", "git", "rev-parse", "--show-toplevel"))
	if err != nil {
		return release, current, err
	}
	name := revision
	if revision == "" {
		revision, name, err = latestRelease(top)
		if err != nil {
			return release, current, err
		}
	}
	release, current = Tree{name, filepath.Join(dir, "release")}, Tree{"working tree", top}
	err = extract(ctx, top, revision, release.Dir)
	for _, path := range packages {
		if err == nil {
			err = replaceDir(filepath.Join(release.Dir, path), filepath.Join(top, path))
		}
	}
	return release, current, err
}

// releaseFile names the latest release. It is in another module, so it is read as text.
const releaseFile = "test/heavy/releases/version.go"

var releaseConstants = regexp.MustCompile(`\tlatestRevision += "([^"]+)".*\n\tlatestVersion += "([^"]+)"`)

// latestRelease returns the git revision of the latest release, and the name to show for it.
func latestRelease(repository string) (revision, name string, err error) {
	text, err := os.ReadFile(filepath.Join(repository, releaseFile))
	if err != nil {
		return "", "", err
	}
	match := releaseConstants.FindStringSubmatch(string(text))
	if match == nil {
		return "", "", fmt.Errorf("%s names no release: choose a revision with -release", releaseFile)
	}
	return match[1], "release " + match[2], nil
}

// Build compiles a package of the tree into a binary. The verb is the go command's, such as "build"
// or "test -c".
//
// With -trimpath the build cache works although the release is in another directory each time, and
// with GOTMPDIR an interrupted build leaves nothing behind.
func (t Tree) Build(ctx context.Context, path, binary string, verb ...string) error {
	cmd := Command(ctx, t.Dir, "go", append(verb, "-trimpath", "-buildvcs=false", "-o", binary, "./"+path)...)
	cmd.Env = append(cmd.Environ(), "GOWORK=off", "GOTMPDIR="+filepath.Dir(binary))
	_, err := Output(ctx, cmd)
	return err
}

// extract writes the files of a revision into the new directory tree.
func extract(ctx context.Context, repository, revision, tree string) error {
	commit, err := Output(ctx, Command(ctx, repository, "git", "rev-parse", "--verify", "--end-of-options", revision+"^{commit}"))
	if err != nil {
		return fmt.Errorf("%s is not a known revision (in a shallow clone, run git fetch --unshallow --tags): %w", revision, err)
	}
	archive := tree + ".tar"
	_, err = Output(ctx, Command(ctx, repository, "git", "archive", "--prefix", filepath.Base(tree)+"/", "-o", archive, commit))
	if err != nil {
		return err
	}
	_, err = Output(ctx, Command(ctx, filepath.Dir(tree), "tar", "-xf", archive))
	return err
}

// replaceDir makes dst a copy of src.
func replaceDir(dst, src string) error {
	err := os.RemoveAll(dst)
	if err != nil {
		return err
	}
	return os.CopyFS(dst, os.DirFS(src))
}
