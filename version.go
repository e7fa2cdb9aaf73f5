package selkie

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
	"time"
)

// Version returns the version of selkie in this program, such as "v0.5.0". It is "(devel)" if the
// program takes selkie from a directory.
//
// Untagged builds of selkie's own commands have the latest release, followed by the time and hash
// of their commit, as in "v0.13.0+20270101120000.g1a2b3c4d", or by "+devel" if the build knows no
// commit. "+changes" at the end marks uncommitted changes.
func Version() string { return version() }

// release is the latest version in CHANGELOG.md. Go knows no release for an untagged build.
const release = "v0.13.0"

// packageVersion is set by deploy/package/build and deploy/Dockerfile, which know the commit of a
// source archive too.
var packageVersion string

var version = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return versionIn(info, packageVersion)
})

const (
	develVersion = "(devel)"
	// commitTimeLayout is the form of the time in pseudo-versions and in versions of packages.
	commitTimeLayout = "20060102150405"
)

func versionIn(info *debug.BuildInfo, packaged string) string {
	const module = "github.com/selkie-go/selkie"
	if strings.HasPrefix(info.Main.Path+"/", module+"/") {
		return commandVersion(info, packaged)
	}
	for _, m := range info.Deps {
		if m.Path == module {
			return cmp.Or(cmp.Or(m.Replace, m).Version, develVersion)
		}
	}
	return "unknown"
}

// commandVersion returns the version of one of selkie's own commands.
func commandVersion(info *debug.BuildInfo, packaged string) string {
	settings := make(map[string]string)
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	var changes string
	if settings["vcs.modified"] == "true" {
		changes = "+changes"
	}
	built := cmp.Or(info.Main.Version, develVersion)
	committed, hash, isPseudo := splitPseudoVersion(built)
	if built == develVersion { // Go makes no pseudo-version for some builds whose commit it knows.
		committed, _ = time.Parse(time.RFC3339, settings["vcs.time"])
		hash = settings["vcs.revision"]
	}
	switch {
	case packaged != "":
		return packaged + changes
	case built != develVersion && !isPseudo:
		return strings.TrimSpace(built+" "+settings["vcs.revision"]) + changes
	case committed.IsZero():
		return release + "+devel"
	}
	return fmt.Sprintf("%s+%s.g%.8s%s", release, committed.UTC().Format(commitTimeLayout), hash, changes)
}

// splitPseudoVersion returns the commit in a version such as v0.0.0-20270101120000-1a2b3c4d5e6f or
// v0.8.1-0.20270101120000-1a2b3c4d5e6f+dirty.
func splitPseudoVersion(v string) (committed time.Time, hash string, ok bool) {
	v, _, _ = strings.Cut(v, "+")
	parts := strings.FieldsFunc(v, func(r rune) bool { return r == '-' || r == '.' })
	if len(parts) < 2 {
		return time.Time{}, "", false
	}
	committed, err := time.Parse(commitTimeLayout, parts[len(parts)-2])
	return committed, parts[len(parts)-1], err == nil
}
