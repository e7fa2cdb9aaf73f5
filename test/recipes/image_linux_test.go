package recipes

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"go.yaml.in/yaml/v3"
)

// shipped returns a file of the repository.
func shipped(t testing.TB, path string) string {
	t.Helper()
	return mustRead(t, "../../"+path)
}

// pullImage gives the machine the directories and the user of the Dockerfile, and returns its
// commands.
func (m *machine) pullImage() (entrypoint, command []string) {
	t, file := m.t, shipped(m.t, "deploy/Dockerfile")
	t.Helper()
	directories := strings.ReplaceAll(part(t, file, `^RUN (mkdir .*)`), "/out", `"$ROOT"`)
	sh := exec.Command("sh", "-ec", "umask 022; "+directories)
	sh.Env = append(os.Environ(), "ROOT="+m.root)
	if said, err := sh.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	if built := part(t, file, `^RUN .*go build .*-o /out(\S+)`); built != "/usr/bin/selkie" {
		t.Fatalf("the image has %s", built)
	}
	_, err := fmt.Sscanf(part(t, file, `^USER (.*)`), "%d:%d", &m.user.Uid, &m.user.Gid)
	assert.Must(t, err)
	assert.Must(t, json.Unmarshal([]byte(part(t, file, `^ENTRYPOINT (.*)`)), &entrypoint))
	assert.Must(t, json.Unmarshal([]byte(part(t, file, `^CMD (.*)`)), &command))
	return entrypoint, command
}

// writeOnlyTo gives root all files outside of some volumes, each given as "PATH" or "NAME:PATH".
func (m *machine) writeOnlyTo(volumes []string) {
	m.t.Helper()
	assert.Must(m.t, filepath.WalkDir(m.root, func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if slices.ContainsFunc(volumes, func(v string) bool { return m.outside(v[strings.Index(v, ":")+1:]) == path }) {
			return filepath.SkipDir
		}
		return os.Chown(path, 0, 0)
	}))
}

func TestImageRunsAnAgentWithoutArguments(t *testing.T) {
	t.Parallel()
	m := newMachines(t, "alone 172.17.0.2")[0]
	agent := m.boot(slices.Concat(m.pullImage())...)
	agent.serves()
	m.run("selkie", "wait", "--members", "1")
	agent.Stop()
}

func TestServicesOfTheComposeFileFormOneCluster(t *testing.T) {
	t.Parallel()
	var file struct {
		Services map[string]struct {
			Command, Secrets, Volumes []string
			Environment               map[string]string
			ReadOnly                  bool `yaml:"read_only"`
		}
		Secrets map[string]struct{ File string }
	}
	text := shipped(t, "deploy/compose.yaml")
	assert.Must(t, yaml.Unmarshal([]byte(text), &file))
	var hosts []string
	for i, name := range slices.Sorted(maps.Keys(file.Services)) {
		hosts = append(hosts, fmt.Sprintf("%s 172.18.0.%d", name, 2+i))
	}
	all := newMachines(t, hosts...)

	// The comment at the top of the file says how to make the key.
	command := strings.Replace(part(t, text, `^#\t(.* keygen .*)`), "go run ../cmd/selkie", `"$0"`, 1)
	keygen := exec.Command("sh", "-ec", command, all[0].outside("/usr/bin/selkie"))
	keygen.Dir = t.TempDir()
	if said, err := keygen.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	var agents []*daemon
	for _, m := range all {
		service := file.Services[m.name]
		entrypoint, _ := m.pullImage()
		if service.ReadOnly {
			m.writeOnlyTo(service.Volumes)
		}
		for _, name := range service.Secrets { // they keep their owner and mode
			source := filepath.Join(keygen.Dir, file.Secrets[name].File)
			wantPrivateDirectory(t, keygen.Dir, source)
			info, err := os.Stat(source)
			assert.Must(t, err)
			m.write("/run/secrets/"+name, mustRead(t, source), info.Mode())
		}
		for name, value := range service.Environment {
			m.env = append(m.env, name+"="+value)
		}
		m.resolve(all, "")
		agents = append(agents, m.boot(slices.Concat(entrypoint, service.Command)...))
	}
	for _, agent := range agents {
		agent.serves()
	}
	wantOneCluster(t, all)
	if list := all[0].run(strings.Fields(part(t, text, `^#\tdocker compose exec a (.*)`))...); !strings.Contains(list, "3 alive") {
		t.Errorf("members: %s", list)
	}
	for _, agent := range agents {
		agent.Stop()
	}
}

// wantPrivateDirectory checks that a recipe has made a directory for a file, which no other user
// can enter.
func wantPrivateDirectory(t *testing.T, workDir, file string) {
	t.Helper()
	dir := filepath.Dir(file)
	info, err := os.Stat(dir)
	assert.Must(t, err)
	if dir == workDir || info.Mode().Perm()&0o077 != 0 {
		t.Errorf("other users can read %s", file)
	}
}
