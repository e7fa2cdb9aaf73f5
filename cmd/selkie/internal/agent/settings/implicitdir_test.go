package settings

import (
	"cmp"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

func TestOnlyAnAgentWithoutAChoiceHasAnImplicitDirectory(t *testing.T) {
	base := t.TempDir()
	t.Setenv("XDG_STATE_HOME", base)
	const usual = "default@127.0.0.1_7946"
	for name, c := range map[string]struct {
		flags, file string
		env         map[string]string
		want        string
	}{
		"defaults":        {want: usual},
		"same address":    {flags: "--bind 127.0.0.1", want: usual},
		"other port":      {flags: "--bind 127.0.0.1:7947", want: "default@127.0.0.1_7947"},
		"other cluster":   {flags: "--cluster shop", want: "shop@127.0.0.1_7946"},
		"empty variable":  {env: map[string]string{"SELKIE_DATA_DIR": ""}, want: usual},
		"empty flag":      {flags: "--data-dir="},
		"empty in a file": {file: `data-dir = ""`},
		"data directory":  {env: map[string]string{"SELKIE_DATA_DIR": base}},
		"random port":     {flags: "--bind 127.0.0.1:0"},
		"no maps":         {flags: "--wire foca --insecure"},
	} {
		set, err := load(t, strings.Fields(c.flags), c.env, c.file)
		assert.Must(t, err)
		plan, err := set.Validate(t.Context(), slog.New(slog.DiscardHandler))
		assert.Must(t, err)
		dir, err := plan.ImplicitDir()
		assert.Must(t, err)
		if c.want != "" {
			c.want = filepath.Join(base, "selkie", c.want)
		}
		assert.Equal(t, name, dir, c.want)
		assert.Equal(t, name+", for standbys", plan.Services(nil).StandbyDir, cmp.Or(c.want, c.env["SELKIE_DATA_DIR"]))
	}
}

func TestTurningTheImplicitDirectoryOffIsAChangeOfTheSettings(t *testing.T) {
	before, err := load(t, nil, nil, "")
	assert.Must(t, err)
	after, err := load(t, []string{"--data-dir="}, nil, "")
	assert.Must(t, err)
	assert.Equal(t, "changes", after.differs(before), []string{"data-dir"})
}

func TestEachSystemHasItsStateDirectory(t *testing.T) {
	home := t.TempDir()
	env := map[string]string{"HOME": home, "LocalAppData": home, "XDG_STATE_HOME": "relative"}
	getenv := func(name string) string { return env[name] }
	for system, below := range map[string]string{"linux": ".local/state", "darwin": "Library/Application Support", "windows": ""} {
		dir, err := userStateDir(system, getenv)
		assert.Must(t, err)
		assert.Equal(t, system, dir, filepath.Join(home, below))
	}

	env["HOME"] = filepath.Join(home, "missing")
	_, err := userStateDir("linux", getenv)
	assert.WantError(t, "a missing home", err, fs.ErrNotExist)
	delete(env, "HOME")
	if dir, err := userStateDir("linux", getenv); err == nil {
		t.Errorf("without a home, the directory is %s", dir)
	}
}

func TestImplicitDirectoryFollowsAnInterfaceToItsNextAddress(t *testing.T) {
	name := func(bind, bound string) string { return implicitName("default", bind, netip.MustParseAddrPort(bound)) }
	assert.Equal(t, "interface", name("eth0", "10.0.0.5:7946"), "default@eth0_7946")
	assert.Equal(t, "subnet", name("10.0.0.0/24", "10.0.0.5:7946"), name("10.0.0.0/24:7946", "10.0.0.6:7946"))
	assert.Equal(t, "localhost", name("localhost", "127.0.0.1:7946"), "default@127.0.0.1_7946")
}

func TestNamesOfImplicitDirectoriesDifferOnEveryFileSystem(t *testing.T) {
	long := strings.Repeat("x", 254)
	seen := make(map[string]bool)
	for _, cluster := range []string{"", "shop", "Shop", "_hop", "a/b", "a:b", `..\..`, "../..", long + "a", long + "b"} {
		name := implicitName(cluster, "::1", netip.MustParseAddrPort("[::1]:7946"))
		if seen[strings.ToLower(name)] || len(name) > 255 || strings.ContainsAny(name, `/\:`) {
			t.Errorf("the cluster %q has the directory %q", cluster, name)
		}
		seen[strings.ToLower(name)] = true
	}
}

func TestRootWritesNothingToTheHomeOfAnotherUser(t *testing.T) {
	home := t.TempDir()
	if err := os.Chown(home, 1234, 1234); err != nil || os.Geteuid() != 0 {
		t.Skip("only root can give a directory away")
	}
	dir, err := userStateDir("linux", func(name string) string { return map[string]string{"HOME": home}[name] })
	if err == nil {
		t.Errorf("root would write to %s", dir)
	}
}

func TestRootWritesNothingToTheStateDirectoryOfAnotherUser(t *testing.T) {
	home := t.TempDir()
	if err := os.Chown(home, 1234, 1234); err != nil || os.Geteuid() != 0 {
		t.Skip("only root can give a directory away")
	}
	try := func(state string) error {
		_, err := userStateDir("linux", func(name string) string { return map[string]string{"XDG_STATE_HOME": state}[name] })
		return err
	}
	for _, state := range []string{home, filepath.Join(home, ".local", "state")} {
		if try(state) == nil {
			t.Errorf("root would write to %s", state)
		}
	}

	// Root keeps the maps that it has there already, as on a volume of a container.
	assert.Must(t, os.Mkdir(filepath.Join(home, "selkie"), 0o700))
	assert.Must(t, try(home))

	// The image has a volume of another user below a directory of root.
	image := t.TempDir()
	assert.Must(t, os.Mkdir(filepath.Join(image, "selkie"), 0o700))
	assert.Must(t, os.Chown(filepath.Join(image, "selkie"), 1234, 1234))
	assert.Must(t, try(image))
}
