package releases

import (
	"flag"
	"fmt"
	"slices"
)

// chosen has the releases with which this run compares the working tree, oldest first.
var chosen = Releases[len(Releases)-1:]

func init() {
	const usage = "compare with the release that has this `commit`, or with all (default: the latest)"
	flag.Func("release", usage, chooseRelease)
}

func chooseRelease(name string) error {
	if name == "all" {
		chosen = Releases
		return nil
	}
	i := slices.IndexFunc(Releases, func(v *Version) bool { return v.Name == name })
	if i < 0 {
		return fmt.Errorf("version.go lists no release %s", name)
	}
	chosen = Releases[i : i+1]
	return nil
}

// chosenReleases returns a copy of the chosen releases, which the caller may change.
func chosenReleases() []*Version { return slices.Clone(chosen) }
