package selkie

import (
	"cmp"
	"runtime/debug"
	"strings"
	"sync"
)

// Version returns the version of selkie in this program, such as "v0.5.0". It is "(devel)" if selkie was
// built from a directory. In selkie's own commands the revision follows, if the build knows it.
func Version() string { return version() }

var version = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return versionIn(info)
})

func versionIn(info *debug.BuildInfo) string {
	const module, devel = "github.com/selkie-go/selkie", "(devel)"
	if !strings.HasPrefix(info.Main.Path+"/", module+"/") {
		for _, m := range info.Deps {
			if m.Path == module {
				return cmp.Or(cmp.Or(m.Replace, m).Version, devel)
			}
		}
		return "unknown"
	}
	v := cmp.Or(info.Main.Version, devel)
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
