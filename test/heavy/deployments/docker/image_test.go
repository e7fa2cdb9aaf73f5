package docker

import (
	"strings"
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

func TestImageRunsAsAnyUserAndWithAReadOnlyRoot(t *testing.T) {
	t.Parallel()
	clone(t, ".").Run(strings.Join(recipe.HeaderCommands(t, "deploy/Dockerfile"), "\n"))

	for name, options := range map[string]string{
		"defaults":                "",
		"another user":            "--user 12345:12345",
		"read-only":               "--read-only --tmpfs /tmp",
		"read-only, another user": "--read-only --tmpfs /tmp --user 12345:12345",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shell := recipe.NewShell(t, t.TempDir())
			startAgent(t, shell, options)
			stopAgent(t, shell)
		})
	}

	for name, options := range map[string]string{
		"volume":                  "--volume default-user:/var/lib/selkie",
		"volume, another user":    "--volume another-user:/var/lib/selkie --user 12345",
		"directory, another user": `--volume "$PWD/state":/var/lib/selkie --user 12345:12345`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shell := recipe.NewShell(t, t.TempDir())
			shell.Run("install -d -o 12345 -m 0700 state")
			options += " --read-only --tmpfs /tmp --env SELKIE_DATA_DIR=/var/lib/selkie"
			startAgent(t, shell, options)
			shell.Run(`docker exec "$AGENT" selkie map set settings rate 100`)
			stopAgent(t, shell)
			startAgent(t, shell, options)
			if value := shell.Run(`docker exec "$AGENT" selkie map get settings rate`); strings.TrimSpace(value) != "100" {
				t.Errorf("the next container has the value %q", value)
			}
		})
	}

	t.Run("maps outlast a restart without any setting", func(t *testing.T) {
		t.Parallel()
		shell := recipe.NewShell(t, t.TempDir())
		startAgent(t, shell, "--read-only --tmpfs /run/user")
		shell.Run(`docker exec "$AGENT" selkie map set settings rate 100`)
		stopAgent(t, shell)
		shell.Run(`docker start "$AGENT"; docker exec "$AGENT" selkie wait --ready --timeout 1m`)
		if value := shell.Run(`docker exec "$AGENT" selkie map get settings rate`); strings.TrimSpace(value) != "100" {
			t.Errorf("after the restart, the value is %q", value)
		}
	})

	t.Run("read-only without a mount", func(t *testing.T) {
		t.Parallel()
		// The agent runs until its input ends, which is at once, and then leaves with exit code 0.
		said, err := recipe.NewShell(t, t.TempDir()).Try("timeout 60 docker run --rm --read-only selkie agent --while-input 2>&1")
		if err != nil || !strings.Contains(said, "no directory for a socket") || !strings.Contains(said, "--admin") {
			t.Errorf("the agent does not run, or does not name the remedy: %v\n%s", err, said)
		}
	})
}

// startAgent runs the image until a command in the container finds the agent. AGENT is its ID.
func startAgent(t *testing.T, shell *recipe.Shell, options string) {
	t.Helper()
	id := strings.TrimSpace(shell.Run("docker run --detach " + options + " selkie"))
	t.Cleanup(func() {
		if log := shell.Run("docker logs " + id + " 2>&1; docker rm --force " + id); t.Failed() {
			t.Log(log)
		}
	})
	shell.Run("AGENT=" + id + `; docker exec "$AGENT" selkie wait --members 1 --timeout 1m`)
}

func stopAgent(t *testing.T, shell *recipe.Shell) {
	t.Helper()
	if code := shell.Run(`docker stop "$AGENT" >/dev/null; docker wait "$AGENT"`); code != "0\n" {
		t.Errorf("the agent has exited with %s", code)
	}
}
