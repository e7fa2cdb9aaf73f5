package releases

import (
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A site has agents with one key and one kind of directory. They need not form one cluster.
type site struct {
	*Cluster
	hasDefaultDirs bool
}

// entries is the content of the map m.
type entries map[string]string

// withEachKindOfDirectory runs a test with data directories, and with default directories.
func withEachKindOfDirectory(t *testing.T, name string, test func(*testing.T, site)) {
	for kind, hasDefaultDirs := range map[string]bool{"data directories": false, "default directories": true} {
		t.Run(name+" with "+kind, func(t *testing.T) {
			beginMixedTest(t)
			test(t, site{NewCluster(t), hasDefaultDirs})
		})
	}
}

// addMachines adds agents without starting them. Their ports are fixed, because seeds and the names
// of default directories need them.
func (s site) addMachines(count int) (added []*Agent) {
	for range count {
		a := s.addStopped(Current)
		a.Addr = fmt.Sprintf("%s:%d", s.ip, 7000+len(s.Agents))
		if s.hasDefaultDirs {
			a.stateHome = filepath.Join(a.Dir, "home")
		}
		added = append(added, a)
	}
	return added
}

// startTogether starts agents that all list each other as seeds, and waits for their cluster.
func (s site) startTogether(v *Version, agents ...*Agent) {
	s.t.Helper()
	for _, a := range agents {
		a.setSeeds(agents...)
		a.Start(v)
	}
	s.AwaitAlive()
}

// setSeeds replaces the flags of the agent's next starts with some seeds.
func (a *Agent) setSeeds(seeds ...*Agent) {
	a.flags = nil
	for _, seed := range seeds {
		a.flags = append(a.flags, "--join", seed.Addr)
	}
}

func (a *Agent) awaitReady() {
	a.t.Helper()
	Eventually(a.t, func() error { return a.Get("/readyz", nil) })
}

// set writes an entry through an agent, and notes it.
func (e entries) set(a *Agent, key, value string) {
	a.t.Helper()
	assert.Must(a.t, a.Post("/api/v1/maps/m", Object{"key": key, "value": []byte(value)}, nil))
	e[key] = value
}

// check returns an error unless an agent has exactly these entries.
func (e entries) check(a *Agent) error {
	got, err := a.Map("m")
	if err == nil && !maps.Equal(got, e) {
		return fmt.Errorf("%s has %v, want %v", a.Name, got, e)
	}
	return err
}

// await waits until some agents have exactly these entries.
func (e entries) await(agents ...*Agent) {
	for _, a := range agents {
		a.t.Helper()
		Eventually(a.t, func() error { return e.check(a) })
	}
}

// wantOneCluster checks that all agents become ready with some entries, that the writes of each
// reach the others, and that none has set its maps aside. It adds those writes to the entries.
func (s site) wantOneCluster(want entries) {
	s.t.Helper()
	s.AwaitAlive()
	want.await(s.Agents...)
	for _, a := range s.Agents {
		want.set(a, fmt.Sprint("check ", len(want)), a.Name)
	}
	want.await(s.Agents...)
	for _, a := range s.Agents {
		a.awaitUnrelated(false)
		assert.Equal(s.t, "the backups of "+a.Name, a.filesNamed("maps.aside"), nil)
	}
}

// awaitUnrelated waits until the agent reports the problem unrelated, or until it does not.
func (a *Agent) awaitUnrelated(want bool) {
	a.t.Helper()
	type problem struct{ Kind, Text string }
	Eventually(a.t, func() error {
		var problems []problem
		err := a.Get("/api/v1/problems", &problems)
		got := slices.ContainsFunc(problems, func(p problem) bool { return p.Kind == "unrelated" })
		if err == nil && got != want {
			return fmt.Errorf("%s reports unrelated maps: %t, want %t; its problems are %v", a.Name, got, want, problems)
		}
		return err
	})
}

// filesNamed returns the files of the agent whose names have a prefix.
func (a *Agent) filesNamed(prefix string) (paths []string) {
	a.t.Helper()
	assert.Must(a.t, filepath.WalkDir(a.Dir, func(path string, _ fs.DirEntry, err error) error {
		if strings.HasPrefix(filepath.Base(path), prefix) {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}
