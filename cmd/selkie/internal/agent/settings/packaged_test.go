package settings

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent/systemd"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestPackagedAgentKeepsTheKeyAndTheDataOfItsUnit(t *testing.T) {
	const others = "key-file = 'other.key'\ndata-dir = 'other'"
	key := filepath.Join("credentials", "key")
	for what, c := range map[string]struct {
		args, file, credential, saved string
		key, dir                      string
		warnings                      int
	}{
		"the defaults":            {"--packaged", "", "a key", "lock", key, "selkie", 0},
		"no key":                  {"--packaged", "", noCredential, "lock", "", "selkie", 0},
		"an empty key file":       {"--packaged", "", "", "lock", key, "selkie", 0},
		"the same files":          {"--packaged", "key-file = '/etc/selkie/key'\ndata-dir = 'selkie/'", "a key", "state", key, "selkie", 0},
		"other files":             {"--packaged", others, noCredential, "key", "other.key", "other", 0},
		"settings once ignored":   {"--packaged", others, "a key", "state", key, "selkie", 2},
		"a voter without a state": {"--packaged", others, noCredential, voterDirName, "other.key", "selkie", 1},
		"flags":                   {"--packaged --key-file k --data-dir d", "", "a key", "state", "k", "d", 0},
		"another unit":            {"", "", "a key", "state", "", "", 0},
		"the unit of 0.4":         {"--key-file " + key + " --data-dir selkie", others, "a key", "state", key, "selkie", 2},
		"that and the same key":   {"--key-file " + key, "key-file = '/etc/selkie/key'", "a key", "state", key, "", 0},
	} {
		t.Run(what, func(t *testing.T) {
			t.Chdir(t.TempDir())
			t.Setenv("CREDENTIALS_DIRECTORY", "credentials")
			t.Setenv("STATE_DIRECTORY", "added"+string(os.PathListSeparator)+"selkie")
			for path, content := range map[string]string{key: c.credential, filepath.Join("selkie", c.saved): ""} {
				assert.Must(t, os.Mkdir(filepath.Dir(path), 0o700))
				assert.Must(t, os.WriteFile(path, []byte(content), 0o600))
			}
			s, err := load(t, strings.Fields(c.args), nil, c.file)
			assert.Must(t, err)
			if s.keyFile != c.key || s.dataDir != c.dir || len(s.warnings) != c.warnings {
				t.Errorf("the key is %q, the directory %q, and the warnings are %q", s.keyFile, s.dataDir, s.warnings)
			}
		})
	}
}

func TestUnitHasTheFilesThatTheAgentExpects(t *testing.T) {
	unit := clitest.MustRead(t, "../../../../../deploy/selkie.service")
	for _, line := range []string{"LoadCredential=key:" + systemd.KeyFile, "SetCredential=key:" + noCredential, "StateDirectory=selkie"} {
		if !strings.Contains(unit, "\n"+line+"\n") {
			t.Errorf("the unit lacks %s", line)
		}
	}
}

func TestChangeOfTheSourceOfTheKeyIsNoticed(t *testing.T) {
	t.Chdir(t.TempDir())
	source := keySource{path: "key"}
	assert.Equal(t, "warnings without a file", len(source.changes()), 0)
	assert.Must(t, os.WriteFile("key", nil, 0o600))
	assert.Equal(t, "warnings for a new file", len(source.changes()), 1)
	source.info, _ = os.Stat("key")
	assert.Equal(t, "warnings for the same file", len(source.changes()), 0)
	assert.Must(t, os.Chtimes("key", source.info.ModTime(), source.info.ModTime().AddDate(0, 0, 1)))
	assert.Equal(t, "warnings for an edited file", len(source.changes()), 1)
}

func TestAgentThatIsRunByHandPointsToTheKeyBesideItsFile(t *testing.T) {
	s, err := load(t, nil, nil, "cluster = 'shop'")
	assert.Must(t, err)
	bind := netip.MustParseAddrPort("192.0.2.1:7946")
	clitest.WantTexts(t, fmt.Sprint(s.checkNetwork(bind)), "selkie keygen")

	key := filepath.Join(filepath.Dir(s.config), "key")
	assert.Must(t, os.WriteFile(key, nil, 0o600))
	said := fmt.Sprint(s.checkNetwork(bind))
	clitest.WantTexts(t, said, "systemctl start selkie", "--key-file "+key)
	assert.Equal(t, "advice to make another key", strings.Contains(said, "keygen"), false)
}

func TestCommandInAnotherUnitStillFindsThePackagesDirectory(t *testing.T) {
	for variable, want := range map[string]string{"": unitStateDir, "/var/lib/builder": unitStateDir, "/srv/selkie": "/srv/selkie"} {
		t.Setenv("STATE_DIRECTORY", variable)
		if got := PackagedDir(); got != want {
			t.Errorf("with STATE_DIRECTORY=%s the directory is %s, want %s", variable, got, want)
		}
	}
}
