package repository

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// partStub stands in for each program that the release check runs. It records its call, and
// behaves as the variables FAILS, LACKS and HANGS say.
const partStub = `#!/bin/sh
call="${0##*/} $*"
case $call in
"check --list") exec printf '%s\n' portable importers ;;
"sim --list") exec printf '%s\n' swarm nodes ;;
"deploy --list") exec printf '%s\n' image docker kubernetes systemd postgres ;;
"go list"*) exec echo go 1.27.0 ;;
esac
echo "$call" >>"$CALLS"
echo "$call has the niceness $(nice)"
case $call in
"${FAILS:-none}"*) exit 1 ;;
"${LACKS:-none}"*) echo "a tool is missing" && exit 77 ;;
"${HANGS:-none}"*) exec sleep 600 ;;
esac
`

// A stubbedCheck is a repository with the real release check, and stubs for all its parts.
type stubbedCheck struct {
	t         *testing.T
	dir, home string
}

func newStubbedCheck(t *testing.T) *stubbedCheck {
	long.Only(t)
	c := &stubbedCheck{t: t, dir: t.TempDir(), home: t.TempDir()}
	c.write(".ci/release-check", read(t, ".ci/release-check"))
	c.write(".ci/step", read(t, ".ci/step"))
	c.write("CHANGELOG.md", []byte("## 0.8.0\n"))
	stubs := "check sim deploy race compat fuzz wine arm64 leases balancers release tools sandbox/install stubs/go stubs/make stubs/curl"
	for name := range strings.FieldsSeq(stubs) {
		c.write(".ci/"+name, []byte(partStub))
	}
	c.mustRun("git", "init", "-q")
	c.commit()
	return c
}

func (c *stubbedCheck) write(name string, content []byte) {
	path := filepath.Join(c.dir, name)
	assert.Must(c.t, os.MkdirAll(filepath.Dir(path), 0o700))
	assert.Must(c.t, os.WriteFile(path, content, 0o700))
}

func (c *stubbedCheck) command(args ...string) *exec.Cmd {
	cmd := exec.Command("env", args...)
	cmd.Dir = c.dir
	cmd.Env = []string{
		"PATH=" + filepath.Join(c.dir, ".ci/stubs") + ":" + os.Getenv("PATH"),
		"HOME=" + c.home,
		"CALLS=" + filepath.Join(c.home, "calls"),
	}
	return cmd
}

func (c *stubbedCheck) mustRun(args ...string) {
	if out, err := c.command(args...).CombinedOutput(); err != nil {
		c.t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func (c *stubbedCheck) commit() {
	c.mustRun("git", "add", ".")
	c.mustRun("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-qm", "test")
}

// run runs a command line, which may begin with variables. It returns the output, and the calls of
// the stubs apart from those that install tools.
func (c *stubbedCheck) run(wantStatus int, line string) (output string, calls []string) {
	c.t.Helper()
	record := filepath.Join(c.home, "calls")
	assert.Must(c.t, os.WriteFile(record, nil, 0o600))
	cmd := c.command(strings.Fields(line)...)
	out, err := cmd.CombinedOutput()
	if _, hasExited := errors.AsType[*exec.ExitError](err); !hasExited {
		assert.Must(c.t, err)
	}
	if got := cmd.ProcessState.ExitCode(); got != wantStatus {
		c.t.Fatalf("%s: the status is %d, want %d\n%s", line, got, wantStatus, out)
	}
	recorded, err := os.ReadFile(record)
	assert.Must(c.t, err)
	for call := range strings.Lines(string(recorded)) {
		if !strings.HasPrefix(call, "tools") && !strings.HasPrefix(call, "install") {
			calls = append(calls, strings.TrimSpace(call))
		}
	}
	return string(out), calls
}

func TestReleaseCheckRunsOptionalPartsOnlyByName(t *testing.T) {
	c := newStubbedCheck(t)
	_, calls := c.run(0, ".ci/release-check")
	for _, want := range []string{"sim swarm", "sim nodes", "race", "deploy image", "deploy kubernetes", "deploy docker systemd postgres"} {
		assert.Equal(t, want+" has run", slices.Contains(calls, want), true)
	}
	listed, _ := c.run(0, ".ci/release-check --list")
	for part, call := range map[string]string{
		"arm64": "arm64", "wine": "wine", "check-portable": "check portable", "fuzz": "fuzz 10s",
		"vulnerabilities": "make vuln", "deploy-docker": "deploy docker",
	} {
		assert.Equal(t, part+" has run by default", slices.Contains(calls, call), false)
		assert.Equal(t, part+" is listed", slices.Contains(strings.Fields(listed), part), true)
		_, named := c.run(0, ".ci/release-check "+part)
		assert.Equal(t, part+" has run by name", slices.Contains(named, call), true)
	}
}

func TestReleaseCheckContinuesOnTheSameCommit(t *testing.T) {
	c := newStubbedCheck(t)
	c.run(1, "FAILS=race LACKS=leases .ci/release-check")
	output, calls := c.run(77, "LACKS=leases .ci/release-check")
	assert.Equal(t, "the second run", calls, []string{"leases", "race"})
	assert.Equal(t, "the table has the reason", strings.Contains(output, "could not run: a tool is missing"), true)
	_, calls = c.run(0, ".ci/release-check")
	assert.Equal(t, "the third run", calls, []string{"leases"})

	c.run(1, "FAILS=race .ci/release-check race")
	_, calls = c.run(0, ".ci/release-check")
	assert.Equal(t, "the run after a named part has failed", calls, []string{"race"})

	c.write("new", nil)
	_, calls = c.run(2, ".ci/release-check")
	assert.Equal(t, "the calls on a dirty tree", len(calls), 0)
	c.commit()
	_, calls = c.run(0, ".ci/release-check")
	assert.Equal(t, "a new commit is checked again", slices.Contains(calls, "sim swarm"), true)
}

func TestReleaseCheckGivesWaitingPartsPrecedence(t *testing.T) {
	output, _ := newStubbedCheck(t).run(0, ".ci/release-check")
	niceness := func(call string) (n int) {
		_, rest, _ := strings.Cut(output, "\n"+call+" has the niceness ")
		_, err := fmt.Sscan(rest, &n)
		assert.Must(t, err)
		return n
	}
	const lowest = 19
	waiting := niceness("leases ")
	assert.Equal(t, "the deployments", niceness("deploy docker systemd postgres"), waiting)
	assert.Equal(t, "Kubernetes", niceness("deploy kubernetes"), waiting)
	assert.Equal(t, "the race detector", niceness("race "), waiting)
	assert.Equal(t, "a build", niceness("deploy image"), min(waiting+10, lowest))
	assert.Equal(t, "a simulation", niceness("sim swarm"), min(waiting+lowest, lowest))
}

func TestReleaseCheckReportsAFailedSimulation(t *testing.T) {
	newStubbedCheck(t).run(1, "FAILS=sim .ci/release-check")
}

func TestReleaseCheckEndsAPartThatHangs(t *testing.T) {
	output, _ := newStubbedCheck(t).run(1, "HANGS=race PART_TIMEOUT=1s .ci/release-check")
	assert.Equal(t, "the table has the timeout", strings.Contains(output, "FAILED: it timed out"), true)
}

func TestReleaseCheckRunsTheDeploymentsThatItCan(t *testing.T) {
	c := newStubbedCheck(t)
	c.write(".ci/sandbox/install", []byte("#!/bin/sh\n[ $1 != systemd ] || exit 77\n"))
	c.commit()
	_, calls := c.run(77, ".ci/release-check deployments")
	assert.Equal(t, "the calls", calls, []string{"deploy docker postgres"})
}
