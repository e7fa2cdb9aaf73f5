package selkie

import (
	"cmp"
	"runtime/debug"
	"strings"
	"sync"
)

// Version returns the version of selkie in this program, such as "v0.5.0". It is "(devel)" if
// selkie was built from a directory, except as a deb, an rpm or an image. In selkie's own commands
// the revision follows, if the build knows it.
func Version() string { return version() }

// packageVersion is set by deploy/package/build and deploy/Dockerfile, because Go knows no release
// for a build from a directory.
var packageVersion string

var version = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return versionIn(info, packageVersion)
})

func versionIn(info *debug.BuildInfo, packaged string) string {
	const module, devel = "github.com/selkie-go/selkie", "(devel)"
	if !strings.HasPrefix(info.Main.Path+"/", module+"/") {
		for _, m := range info.Deps {
			if m.Path == module {
				return cmp.Or(cmp.Or(m.Replace, m).Version, devel)
			}
		}
		return "unknown"
	}
	v := cmp.Or(packaged, info.Main.Version, devel)
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			v += " " + s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			v += "+changes"
		}
	}
	return v
}
