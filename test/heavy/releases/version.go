// Package releases runs real agents of the latest release and of the working tree, for tests. Its
// own tests check that the working tree breaks nothing that the release offered, unless there is an
// upgrade step for it: see docs/internals/releasing.md.
//
// It needs Linux, and the history of the repository.
package releases

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// These constants name the latest release. .ci/step and internal/tools/baseline read them as text.
const (
	latestRevision = "1988818b" // Its tag or commit.
	latestVersion  = "0.13.0"
)

// Latest is the release with which the working tree must be compatible.
var Latest = &Version{Name: latestRevision}

// Current is the working tree, with changes that are not committed.
var Current = &Version{Name: "current"}

const module = "github.com/selkie-go/selkie"

// repository is the top of the working tree, seen from the tests of this package.
const repository = "../../.."

// A Version is a state of the source. It is built once, at its first use.
type Version struct {
	Name string

	once        sync.Once
	dir, binary string
	err         error
}

// Dir returns the directory with the source.
func (v *Version) Dir(t *testing.T) string {
	t.Helper()
	v.prepare(t)
	return v.dir
}

// Run runs the command selkie, which must succeed, and returns its output.
func (v *Version) Run(t *testing.T, args ...string) string {
	t.Helper()
	v.prepare(t)
	out, err := run(v.dir, v.binary, args...)
	assert.Must(t, err)
	return out
}

func (v *Version) prepare(t *testing.T) {
	t.Helper()
	v.once.Do(func() { v.err = v.build() })
	assert.Must(t, v.err)
}

func (v *Version) build() error {
	top, err := filepath.Abs(repository)
	if err != nil {
		return err
	}
	v.dir, v.binary = top, filepath.Join(top, "bin", "upgrade", v.Name)
	if v != Current {
		if v.dir, err = extract(v.Name); err != nil {
			return err
		}
	}
	_, err = v.runGo("build", "-o", v.binary, "./cmd/selkie")
	return err
}

// buildFlags returns the flags for each go command that compiles the version. The packages of a
// release are not optimised, which saves a third of the time to compile them. Those of the working
// tree are in the build cache anyway.
func (v *Version) buildFlags() []string {
	flags := []string{"-buildvcs=false"}
	if v != Current {
		flags = append(flags, "-gcflags="+module+"/...=-N -l -dwarf=false")
	}
	return flags
}

// runGo runs a go command such as build in the directory with the source, and returns its output.
func (v *Version) runGo(command string, args ...string) (string, error) {
	return run(v.dir, "go", slices.Concat([]string{command}, v.buildFlags(), args)...)
}

// extract returns a directory with the files of a release. It is the same in each run, because Go's
// build cache depends on paths.
func extract(release string) (string, error) {
	commit, err := run(repository, "git", "rev-parse", "--verify", release+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("the git history lacks release %s: use a full clone, or run git fetch --unshallow --tags\n%w", release, err)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "selkie-releases")
	dir := filepath.Join(cache, strings.TrimSpace(commit))
	if exists(dir) {
		return dir, nil
	}
	if err := os.MkdirAll(cache, 0o700); err != nil {
		return "", err
	}
	work, err := os.MkdirTemp(cache, "partial")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(work)
	archive := filepath.Join(work, "source.tar")
	if _, err := run(repository, "git", "archive", "--prefix=source/", "-o", archive, release); err != nil {
		return "", err
	}
	if _, err := run(work, "tar", "-xf", archive); err != nil {
		return "", err
	}
	// Another run may have been faster.
	if err := os.Rename(filepath.Join(work, "source"), dir); err != nil && !exists(dir) {
		return "", err
	}
	return dir, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// run runs a program in a directory, and returns its output.
func run(dir, program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, environment(), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
	}
	return string(out), nil
}

// environment leaves out the user's settings of selkie, and lets each version use its own go.work.
func environment() (env []string) {
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "SELKIE_") {
			env = append(env, variable)
		}
	}
	return append(env, "GOWORK=auto")
}
