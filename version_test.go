package selkie

import (
	"os"
	"regexp"
	"runtime/debug"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/escape"
)

func TestReleaseIsTheLatestOfTheChangelog(t *testing.T) {
	changelog, err := os.ReadFile("CHANGELOG.md")
	assert.Must(t, err)
	latest := regexp.MustCompile(`(?m)^## (\d\S*)`).FindSubmatch(changelog)
	assert.Equal(t, "the constant release", release, "v"+string(latest[1]))
}

func TestUntaggedCommandHasTheReleaseAndItsCommitOnce(t *testing.T) {
	const (
		hash   = "1a2b3c4d5e6f1a2b3c4d5e6f1a2b3c4d5e6f1a2b"
		pseudo = "v0.0.0-20270101120000-1a2b3c4d5e6f"
		want   = release + "+20270101120000.g1a2b3c4d"
	)
	clean := []debug.BuildSetting{{Key: "vcs.revision", Value: hash}, {Key: "vcs.time", Value: "2027-01-01T12:00:00Z"}}
	changed := append([]debug.BuildSetting{{Key: "vcs.modified", Value: "true"}}, clean...)
	for name, test := range map[string]struct {
		built, packaged, want string
		settings              []debug.BuildSetting
	}{
		"a clone":                  {built: pseudo, settings: clean, want: want},
		"a clone with changes":     {built: pseudo + "+dirty", settings: changed, want: want + "+changes"},
		"a commit after a tag":     {built: "v0.7.1-0.20270101120000-1a2b3c4d5e6f", settings: clean, want: want},
		"no pseudo-version":        {built: "(devel)", settings: clean, want: want},
		"go get of a commit":       {built: pseudo, want: want},
		"a copy without a commit":  {built: "(devel)", want: release + "+devel"},
		"a replaced module":        {built: "v0.0.0-00010101000000-000000000000", want: release + "+devel"},
		"a package":                {built: pseudo, packaged: want, settings: clean, want: want},
		"a tag":                    {built: "v0.9.0", want: "v0.9.0"},
		"a tag of a candidate":     {built: "v0.9.0-rc.1", want: "v0.9.0-rc.1"},
		"a clone at a tag":         {built: "v0.9.0", settings: clean, want: "v0.9.0 " + hash},
		"a changed clone at a tag": {built: "v0.9.0+dirty", settings: changed, want: "v0.9.0+dirty " + hash + "+changes"},
	} {
		command := debug.Module{Path: "github.com/selkie-go/selkie/cmd/selkie", Version: test.built}
		got := versionIn(&debug.BuildInfo{Main: command, Settings: test.settings}, test.packaged)
		assert.Equal(t, name, got, test.want)
		assert.AtMost(t, "the bytes that members accept", len(got), escape.MaxShort)
	}
}
