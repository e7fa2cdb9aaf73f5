package recipes

import (
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// mapRecipe returns the first two shell blocks of a section of the guide to maps.
func mapRecipe(t *testing.T, heading string) (first, second string) {
	t.Helper()
	_, section, _ := strings.Cut(shipped(t, "docs/agent/maps.md"), "## "+heading)
	blocks := regexp.MustCompile("```sh\n([^`]*)```").FindAllStringSubmatch(section, 2)
	return blocks[0][1], blocks[1][1]
}

// wantScriptEnding runs a script beside a ready agent, and checks the end of its output.
func wantScriptEnding(t *testing.T, script, want string) {
	t.Helper()
	m := newMachines(t, "laptop 10.0.0.2")[0]
	for _, program := range []string{"sh", "mv", "date", "sleep", "cat", "stat"} {
		m.install("/bin/"+program, "/usr/bin/"+program)
	}
	m.write("/dev/null", "", 0o666)
	m.mkdir("/tmp")
	c := m.command("sh", "-ec", `XDG_STATE_HOME=/tmp/state selkie agent --bind 127.0.0.1 >/dev/null 2>&1 &
		selkie wait --ready
		`+script)
	c.SysProcAttr.Cloneflags = syscall.CLONE_NEWPID // The agent ends with the shell.
	var output []byte
	var err error
	m.network.Do(func() { output, err = c.CombinedOutput() })
	if err != nil || !strings.HasSuffix(string(output), want) {
		t.Errorf("the recipe ends with %v, and prints:\n%s", err, output)
	}
}

func TestBackupRecipeRestoresAMap(t *testing.T) {
	t.Parallel()
	backup, restore := mapRecipe(t, "Back up and restore")
	wantScriptEnding(t, `selkie map set settings rate 100
		`+backup+`
		mv settings-*.jsonl dated
		mv dated settings-20270101-030000.jsonl
		selkie map set settings rate 0
		selkie map set settings mistake 1
		`+restore+`
		echo result: $(selkie map list settings)`, "result: rate=100\n")
}

// The page cli.md has the examples of the commands' help.
func TestBackupRecipesKeepOnlyPrivateFilesWithEntries(t *testing.T) {
	t.Parallel()
	export := regexp.MustCompile(`.*selkie map list .*>(.*&&\n)*.*\n`)
	for _, page := range []string{"agent/maps.md", "production.md", "reference/cli.md"} {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			recipes := export.FindAllString(shipped(t, "docs/"+page), -1)
			if len(recipes) == 0 {
				t.Fatal("the page has no recipe")
			}
			for _, recipe := range recipes {
				wantScriptEnding(t, `umask 022
					backup() {
					`+strings.ReplaceAll(recipe, "/var/backups/", "")+`
					}
					backup || empty=fails
					selkie map set settings rate 100
					backup
					(export SELKIE_ADMIN=unix:///tmp/absent.sock; backup) || unanswered=fails
					test -s settings*.jsonl
					echo empty $empty, unanswered $unanswered, mode $(stat -c %a settings*.jsonl), umask $(umask)`,
					"empty fails, unanswered fails, mode 600, umask 0022\n")
			}
		})
	}
}

func TestReaderOfAVersionWaitsIfItsNameArrivesFirst(t *testing.T) {
	t.Parallel()
	writer, reader := mapRecipe(t, "Switch to a new version")
	wantScriptEnding(t, `echo new rules > rules.json
		selkie map set rules current v2
		(`+reader+`) 2> said &
		until [ -s said ]; do sleep 0.1; done
		`+writer+`
		wait $!
		cat rules.active`, "new rules\n")
}
