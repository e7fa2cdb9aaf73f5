//go:build unix

package recipes

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"go.yaml.in/yaml/v3"
)

// This kubectl saves what it is given, in a file with the name of the subcommand.
const recordingKubectl = `kubectl() { case "$*" in *" -f -" | *=/dev/stdin) cat >"$1" ;; esac; }` + "\n"

func TestKubernetesPageMakesTheSecretAndSetsTheImage(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	_, section, _ := strings.Cut(mustRead(t, "../../docs/agent/kubernetes.md"), "\n## Install\n")
	section, _, _ = strings.Cut(section, "\n#")
	script := "docker() { :; }\n" + recordingKubectl
	for _, block := range regexp.MustCompile("```sh\n([^`]*)```").FindAllStringSubmatch(section, -1) {
		script += block[1]
	}
	sh := exec.Command("sh", "-ec", script)
	sh.Dir, sh.Env = t.TempDir(), append(os.Environ(), "IMAGE=example.com/selkie:1")
	if err := os.CopyFS(filepath.Join(sh.Dir, "deploy/kubernetes"), os.DirFS("../../deploy/kubernetes")); err != nil {
		t.Fatal(err)
	}
	if out, err := sh.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	secret := mustRead(t, filepath.Join(sh.Dir, "create"))
	if items := regexp.MustCompile(`^key=(.*)\ntoken=[0-9a-f]{64}\n$`).FindStringSubmatch(secret); items == nil {
		t.Errorf("the Secret is %q", secret)
	} else if _, err := selkie.ParseKey(items[1]); err != nil {
		t.Error(err)
	}
	var workload map[string]any
	if err := yaml.Unmarshal([]byte(mustRead(t, filepath.Join(sh.Dir, "apply"))), &workload); err != nil {
		t.Fatal(err)
	}
	if image := at(workload, "spec.template.spec.containers.0.image"); image != "example.com/selkie:1" {
		t.Errorf("the image is %v", image)
	}
}

// A pod may take the token from a variable, where a line break would spoil the header.
func TestSecretOfTheAppTokenHasNoLineBreak(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	page := mustRead(t, "../../docs/agent/kubernetes.md")
	line := regexp.MustCompile(`(?m)^.*create secret generic selkie-app .*`).FindString(page)
	sh := exec.CommandContext(t.Context(), "sh", "-ec", recordingKubectl+line)
	sh.Dir = t.TempDir()
	if out, err := sh.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if secret := mustRead(t, filepath.Join(sh.Dir, "create")); !regexp.MustCompile(`^[0-9a-f]{64}$`).MatchString(secret) {
		t.Errorf("the Secret is %q", secret)
	}
}
