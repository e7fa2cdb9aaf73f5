package settings

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/systemd"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/cmd/selkie/internal/socket"
	"github.com/selkie-go/selkie/internal/statefile"
)

// This file has what the agent knows of the supplied systemd unit, deploy/selkie.service.

const (
	unitStateDir = "/var/lib/selkie"
	noCredential = "missing" // The credential has this content if there is no key file.
)

// useUnitFiles makes the unit's key and state directory the defaults. While they exist, they also
// override the config file and the environment. Earlier units overrode these sources, so they may
// name a key or a directory that was never in use, and obeying them would cut the member off from
// its cluster or its data.
func (s *Settings) useUnitFiles(flags layer) {
	if key := systemd.KeyCredential(); flags.values["key-file"] == nil && hasKey(key) {
		if s.keyFile != "" && !isSameValue("key-file", s.keyFile, key) {
			s.warn("%s has no effect, because the service uses %s as long as that file exists: remove the setting, "+
				"or move that file away and restart the agent to use %.200q", s.Called("key-file"), systemd.KeyFile, s.keyFile)
		}
		s.keyFile = key
		delete(s.given, "key-file")
	}
	switch dir := stateDirectory(); {
	case flags.values["data-dir"] != nil:
		return
	case s.dataDir == "" || isSamePath(s.dataDir, dir):
		s.dataDir = dir
	case hasData(dir):
		s.warn("%s has no effect, because the service uses %s as long as its data is there: remove the setting, or stop the agent, "+
			"move the data to %.200q and add that directory to ReadWritePaths= of the unit", s.Called("data-dir"), dir, s.dataDir)
		s.dataDir = dir
		delete(s.given, "data-dir")
	}
}

// appDir returns the directory that the unit has made for the app socket, or "".
func (s *Settings) appDir() string {
	if !s.isPackaged {
		return ""
	}
	return socket.AppDir()
}

func isUnitCredential(path string) bool {
	return path != "" && isSamePath(path, systemd.KeyCredential())
}

// hasKey reports whether a systemd credential exists and is not the placeholder. A damaged key
// counts, so that startup fails.
func hasKey(credential string) bool {
	text, _, _ := safefile.Read(credential, safefile.MaxSecret)
	return safefile.Exists(credential) && strings.TrimSpace(string(text)) != noCredential
}

// stateDirectory returns the directory of StateDirectory=. If a drop-in file has added others, it
// is the one named selkie.
func stateDirectory() string {
	dirs := filepath.SplitList(cmp.Or(os.Getenv("STATE_DIRECTORY"), unitStateDir))
	return dirs[max(0, slices.IndexFunc(dirs, func(dir string) bool { return filepath.Base(dir) == "selkie" }))]
}

// PackagedDir returns the data directory of the supplied unit, which need not exist. It is for
// commands, which may run in another unit, and therefore ignores state directories of other names.
func PackagedDir() string {
	if dir := stateDirectory(); filepath.Base(dir) == stateDirName {
		return dir
	}
	return unitStateDir
}

// hasData reports whether an agent has saved something in a directory. A key file or a lock does
// not count.
func hasData(dir string) bool {
	return slices.ContainsFunc([]string{statefile.Name, "maps", voterDirName}, func(name string) bool {
		return safefile.Exists(filepath.Join(dir, name))
	})
}

func isSamePath(a, b string) bool {
	one, _ := os.Stat(a) // After an error the result is nil, which SameFile matches with no file.
	other, _ := os.Stat(b)
	return filepath.Clean(a) == filepath.Clean(b) || os.SameFile(one, other)
}

// A keySource is the file from which systemd has copied the key, as it was when the agent started.
type keySource struct {
	path string      // path is empty if the agent does not depend on such a file.
	info os.FileInfo // info is nil if there was no file.
}

func (s *Settings) keySource() keySource {
	if !s.isPackaged && !isUnitCredential(s.keyFile) {
		return keySource{}
	}
	info, _ := os.Stat(systemd.KeyFile) // The agent has no permission to read the content.
	return keySource{systemd.KeyFile, info}
}

// changes warns if the file is no longer what systemd has copied, because a reload cannot see its
// content.
func (k keySource) changes() (w warnings) {
	now, _ := os.Stat(k.path)
	if (now == nil && k.info == nil) || (os.SameFile(now, k.info) && now.ModTime().Equal(k.info.ModTime())) {
		return nil
	}
	w.warn("%s has changed, but systemd passes it to the agent only at the start: restart the agent", k.path)
	return w
}
