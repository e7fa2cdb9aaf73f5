package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// packagedMaps makes a private directory with maps, which the command takes for the package's.
func packagedMaps(t *testing.T) (dir string) {
	t.Helper()
	root := clitest.OpenTemp(t)
	dir = clitest.Mkdir(t, filepath.Join(root, "selkie"), 0o700)
	assert.Must(t, os.WriteFile(filepath.Join(dir, "maps"), nil, 0o600))
	t.Setenv("STATE_DIRECTORY", dir)
	t.Setenv("XDG_STATE_HOME", filepath.Join(root, "state"))
	return dir
}

func runDiscard(flags ...string) (code int, said string) {
	var out strings.Builder
	code = (&app{out: &out, err: &out}).run(append([]string{"map", "discard"}, flags...))
	return code, out.String()
}

func TestDiscardFailsIfItCannotLookIntoThePackagesDirectory(t *testing.T) {
	dir := packagedMaps(t)
	for want, flags := range map[string][]string{"may still have maps": nil, "belongs to": {"--data-dir", dir}} {
		var code int
		var said string
		clitest.AsNobody(t, func() error {
			code, said = runDiscard(flags...)
			return nil
		})
		assert.Equal(t, "exit code", code, exit.Failed)
		clitest.WantTexts(t, said, want, "sudo -u root selkie map discard --data-dir "+dir+"\n")
	}
}

func TestDiscardTellsRootHowToRunItAsTheOwner(t *testing.T) {
	dir := packagedMaps(t)
	if err := os.Chown(dir, 54321, 54321); err != nil || os.Geteuid() != 0 {
		t.Skip("only root can give a directory away")
	}
	for _, flags := range [][]string{nil, {"--data-dir", dir}} {
		code, said := runDiscard(flags...)
		assert.Equal(t, "exit code", code, exit.Failed)
		clitest.WantTexts(t, said, "sudo -u '#54321' selkie map discard --data-dir "+dir+"\n")
	}
}

func TestAShellDeletesTheValuesWithTheCommandsThatDiscardPrints(t *testing.T) {
	t.Chdir(t.TempDir())
	bystander := filepath.Join(clitest.Mkdir(t, "data1", 0o700), "maps.new") // It matches data[1].
	assert.Must(t, os.WriteFile(bystander, nil, 0o600))
	for _, dir := range []string{"Bob's data", "$HOME; *", "-r", "data[1]"} {
		clitest.Mkdir(t, dir, 0o700)
		for _, name := range []string{"maps", "maps.new"} {
			assert.Must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		}
		_, said := runDiscard("--data-dir=" + dir)
		commands := regexp.MustCompile(`(?m)^  rm .*$`).FindAllString(said, -1)
		assert.Must(t, exec.Command("sh", "-ec", strings.Join(commands, "\n")).Run())

		files, err := os.ReadDir(dir)
		assert.Must(t, err)
		if len(files) != 1 || files[0].Name() != "lock" {
			t.Errorf("%s still has %v after:\n%s", dir, files, said)
		}
	}
	clitest.MustRead(t, bystander)
}
