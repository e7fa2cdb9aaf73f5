package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/selkie-go/selkie/internal/dev/mutate"
)

// An overlay has the contents that replace files during a build, by the absolute names of those
// files.
type overlay map[string]string

// overlayFile is the format of the argument of "go build -overlay".
type overlayFile struct{ Replace map[string]string }

// optimized are the packages in which runs spend most of their time. An edit of the runtime makes
// Go compile every package again, so by default the others are compiled without optimisation, which
// is faster.
var optimized = []string{
	"runtime", "internal/runtime/...", "internal/abi", "internal/byteorder", "internal/sync", "sync/...", "time", "bytes",
	"container/...", "context", "hash/...", "math/bits", "net/netip", "encoding/binary", "crypto/internal/...",
}

// build compiles the tests of the chosen package into the directory dir, and returns the name of
// the binary.
func build(ctx context.Context, o options, dir string) (string, error) {
	pinned, err := findToolchain(ctx, pinnedVersion)
	if err != nil {
		return "", err
	}
	pinned, err = pinned.outsideModuleCache(dir)
	if err != nil {
		return "", err
	}
	files, err := newOverlay(pinned, o.bugs, dir)
	if err != nil {
		return "", err
	}
	list, err := files.write(dir)
	if err != nil {
		return "", err
	}
	// With -trimpath, all checkouts share the build cache. The suffix is for Windows, and harmless
	// elsewhere.
	binary := filepath.Join(dir, "test.exe")
	args := []string{"test", "-c", "-o", binary, "-overlay", list, "-vet=off", "-trimpath", "-ldflags=-w", "-gcflags=all=-N -l -dwarf=false"}
	patterns := optimized
	if o.optimizes {
		patterns = []string{"all"}
	}
	for _, pattern := range patterns {
		args = append(args, "-gcflags="+pattern+"=-dwarf=false")
	}
	// One compiler for each core, with one thread and little garbage collection, needs the least
	// CPU time.
	compile := pinned.command(ctx, append(args, fmt.Sprint("-p=", runtime.GOMAXPROCS(0)), o.pkg)...)
	compile.Env = append(compile.Env, "CGO_ENABLED=0", "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=1GiB", "GOTMPDIR="+dir)
	output, err := compile.CombinedOutput()
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("cannot build the tests of %s: %w\n%s", o.pkg, err, output)
	}
	return binary, nil
}

// newOverlay returns all changes of the standard library and of the tree in the working directory.
func newOverlay(pinned toolchain, bugs, dir string) (overlay, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	_, err = os.Stat(filepath.Join(root, "internal", "tools", "repeat"))
	if err != nil {
		return nil, fmt.Errorf("run this command at the top of the tree: %w", err)
	}
	files := overlay{}
	err = files.addRuntime(pinned.standardLibrary())
	if err != nil {
		return nil, err
	}
	if bugs != "" {
		err = files.addBugs(bugs, root, dir)
		if err != nil {
			return nil, err
		}
	}
	return files, files.addYields(root)
}

// addRuntime adds the edits of the standard library whose source is in the directory src.
func (o overlay) addRuntime(src string) error {
	edited, err := applyEdits(os.DirFS(src), edits)
	if err != nil {
		return err
	}
	for name, text := range edited {
		o[filepath.Join(src, name)] = text
	}
	o[filepath.Join(src, "runtime", "repeat.go")] = runtimeAddition
	o[filepath.Join(src, "internal", "runtime", "maps", "repeat.go")] = mapsAddition
	return nil
}

// addBugs adds the files that package mutate writes into dir for a list of bugs.
func (o overlay) addBugs(list, root, dir string) error {
	name, err := mutate.OverlayOf(list, root, dir)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	var buggy overlayFile
	err = json.Unmarshal(text, &buggy)
	if err != nil {
		return err
	}
	for original, replacement := range buggy.Replace {
		text, err := os.ReadFile(replacement)
		if err != nil {
			return err
		}
		o[original] = string(text)
	}
	return nil
}

// addYields inserts yields into the files below root, or into their replacements if the overlay has
// some.
func (o overlay) addYields(root string) error {
	return fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == ".git" && entry.IsDir(), name == "bin" && entry.IsDir():
			return fs.SkipDir
		case !getsYields(name):
			return nil
		}
		path := filepath.Join(root, name)
		source, isReplaced := o[path]
		if !isReplaced {
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			source = string(text)
		}
		o[path], err = withYields(name, source)
		return err
	})
}

// write saves the overlay in a directory, and returns the argument for "go build -overlay".
func (o overlay) write(dir string) (string, error) {
	list := overlayFile{Replace: make(map[string]string)}
	for original, text := range o {
		replacement := filepath.Join(dir, fmt.Sprintf("%d-%s", len(list.Replace), filepath.Base(original)))
		err := os.WriteFile(replacement, []byte(text), 0o600)
		if err != nil {
			return "", err
		}
		list.Replace[original] = replacement
	}
	text, err := json.Marshal(list)
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "repeat.json")
	return name, os.WriteFile(name, text, 0o600)
}
