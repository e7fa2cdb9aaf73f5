package releases

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/netns"
)

// This file has the commands and the checks of an operator's day.

// A day is one of the ordinary days with the agents of one version, on a network of their own.
type day struct {
	t       *testing.T
	version *Version
	network *netns.Network
	cluster *Cluster
	outcome *outcome

	isOn    map[*Agent]bool // A machine that is off answers no packet.
	written entries         // The cluster must have exactly these entries.
	token   uint64          // This is the latest fencing token that a job got.
}

// An outcome says how a day went.
type outcome struct {
	remedies []string // These commands were named by refusals, and ended them.
	failure  error    // This ended the day early.
	isOver   bool     // The day has reached its end.
}

func (o outcome) String() string {
	switch {
	case o.failure != nil:
		return fmt.Sprint("fails: ", o.failure)
	case !o.isOver:
		return "has not run to its end"
	case len(o.remedies) > 0:
		return "passes after " + strings.Join(o.remedies, " and ")
	}
	return "passes"
}

// must ends the day on an error. That fails the test only for the working tree, because the faults
// of a release cannot be mended any more.
func (d *day) must(err error) {
	d.t.Helper()
	if err == nil {
		return
	}
	d.outcome.failure = err
	if d.version == Current {
		d.t.Fatal(err)
	}
	d.t.Skip(err)
}

// await waits for a condition, and ends the day if that lasts too long. It asks more rarely than
// Eventually does, because many conditions start a process.
func (d *day) await(condition func() error) {
	d.t.Helper()
	deadline := time.Now().Add(patience)
	for err := condition(); err != nil; err = condition() {
		if time.Now().After(deadline) {
			d.must(fmt.Errorf("after %v: %w", patience, err))
		}
		<-time.After(250 * time.Millisecond)
	}
}

// try runs a command line such as "selkie members" on a machine, and returns its standard output.
// An error has what the command has complained of.
func (d *day) try(on *Agent, line string, more ...string) (string, error) {
	args := slices.Concat(strings.Fields(line)[1:], more)
	cmd := exec.Command(d.version.binary, args...)
	cmd.Dir = on.Dir
	cmd.Env = append(environment(), on.env...)
	cmd.Env = append(cmd.Env, "SELKIE_ADMIN="+on.Admin())
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	var err error
	on.inNetwork(func() { err = cmd.Start() })
	assert.Must(d.t, err)
	err = cmd.Wait()
	if err != nil {
		return "", fmt.Errorf("%s on %s: %w: %s", line, on.Name, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return stdout.String(), nil
}

// run runs a command line that must succeed at the first attempt.
func (d *day) run(on *Agent, line string) string {
	d.t.Helper()
	out, err := d.try(on, line)
	d.must(err)
	return out
}

// repeat runs a command line until it succeeds.
func (d *day) repeat(on *Agent, line string, more ...string) (out string) {
	d.t.Helper()
	d.await(func() (err error) {
		out, err = d.try(on, line, more...)
		return err
	})
	return out
}

// overcome runs a command line until it succeeds, or its refusal quotes a command that begins with
// choice. After such a refusal, it runs that command with the operands, and the line must succeed.
func (d *day) overcome(on *Agent, line, choice string, operands ...string) {
	d.t.Helper()
	quoted := regexp.MustCompile("'(" + regexp.QuoteMeta(choice) + "[^']*)'")
	var named []string
	d.await(func() error {
		_, refusal := d.try(on, line)
		named = quoted.FindStringSubmatch(fmt.Sprint(refusal))
		if named != nil {
			return nil
		}
		return refusal
	})
	if named == nil {
		return
	}
	_, err := d.try(on, named[1], operands...)
	d.must(err)
	d.outcome.remedies = append(d.outcome.remedies, choice)
	d.repeat(on, line)
}

// waitUntilReady is the command by which a rollout waits for a machine. A day repeats it, so the
// short limit only decides how soon a refusal is read.
const waitUntilReady = "selkie wait --ready --timeout 2s"

// awaitMembers waits until each of the agents is ready, and knows as many members as they are.
func (d *day) awaitMembers(agents ...*Agent) {
	d.t.Helper()
	for _, a := range agents {
		d.repeat(a, waitUntilReady, "--members", strconv.Itoa(len(agents)))
	}
}

// set writes an entry that the cluster must keep from now on.
func (d *day) set(on *Agent, key, value string) {
	d.t.Helper()
	d.run(on, fmt.Sprintf("selkie map set m %s %s --timeout 1m", key, value))
	d.written[key] = value
}

// remove deletes an entry, which must not come back.
func (d *day) remove(on *Agent, key string) {
	d.t.Helper()
	d.run(on, fmt.Sprintf("selkie map delete m %s --timeout 1m", key))
	delete(d.written, key)
}

// awaitEntries waits until each of the agents has exactly what was written.
func (d *day) awaitEntries(agents ...*Agent) {
	d.t.Helper()
	for _, a := range agents {
		d.await(func() error { return d.written.check(a) })
	}
}

// wantOneCluster checks that the agents are ready, have lost nothing, and get each other's writes.
func (d *day) wantOneCluster(agents ...*Agent) {
	d.t.Helper()
	d.awaitMembers(agents...)
	d.awaitEntries(agents...)
	for _, a := range agents {
		d.set(a, fmt.Sprint("check-", len(d.written)), a.Name)
	}
	d.awaitEntries(agents...)
	for _, a := range agents {
		d.repeat(a, "selkie map list m --complete")
	}
}

// wantBackup checks that an agent has kept a value in the maps that it has set aside.
func (d *day) wantBackup(of *Agent, value string) {
	d.t.Helper()
	for _, path := range of.filesNamed("maps.aside") {
		content, err := os.ReadFile(path)
		assert.Must(d.t, err)
		if bytes.Contains(content, []byte(value)) {
			return
		}
	}
	d.must(fmt.Errorf("%s has no backup with the value %q", of.Name, value))
}

// runJob runs a job under a lease, and checks that its fencing token exceeds all earlier ones.
func (d *day) runJob(on *Agent) {
	d.t.Helper()
	out := d.repeat(on, "selkie lead report --timeout 1m -- printenv SELKIE_LEASE_TOKEN")
	token, err := strconv.ParseUint(strings.TrimSpace(out), 10, 64)
	d.must(err)
	if token <= d.token {
		d.must(fmt.Errorf("the job on %s got the fencing token %d after %d", on.Name, token, d.token))
	}
	d.token = token
}

// awaitVoters waits until each of the agents lists exactly these as voters, and as reachable.
func (d *day) awaitVoters(voters ...*Agent) {
	d.t.Helper()
	want := make(map[string]bool)
	for _, a := range voters {
		want[a.Name] = true
	}
	for _, a := range voters {
		d.await(func() error {
			var status struct {
				Voters []struct {
					Name      string
					Reachable bool
				}
			}
			err := a.Get("/api/v1/leader", &status)
			got := make(map[string]bool)
			for _, voter := range status.Voters {
				got[voter.Name] = voter.Reachable
			}
			if err == nil && !maps.Equal(got, want) {
				return fmt.Errorf("%s lists the voters %v, want %v", a.Name, got, want)
			}
			return err
		})
	}
}
