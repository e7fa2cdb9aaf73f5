//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/cmd/selkie/internal/clitest"
	"go.yaml.in/yaml/v3"
)

func TestKubernetesPageFillsInTheManifests(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	sh := exec.Command("sh", "-ec", regexp.MustCompile("umask[^`]*").FindString(clitest.MustRead(t, "../../docs/kubernetes.md")))
	sh.Dir, sh.Env = t.TempDir(), append(os.Environ(), "IMAGE=example.com/selkie:1")
	if err := os.CopyFS(filepath.Join(sh.Dir, "deploy"), os.DirFS("../../deploy")); err != nil {
		t.Fatal(err)
	}
	if out, err := sh.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	all := make(map[string]any)
	for text := range strings.SplitSeq(clitest.MustRead(t, filepath.Join(sh.Dir, "selkie.yaml")), "\n---\n") {
		var one map[string]any
		if err := yaml.Unmarshal([]byte(text), &one); err != nil {
			t.Fatal(err)
		}
		all[fmt.Sprint(one["kind"])] = one
	}
	_, err := selkie.ParseKey(fmt.Sprint(at(all, "Secret.stringData.key")))
	if err != nil || len(fmt.Sprint(at(all, "Secret.stringData.token"))) != 64 || at(all, container+"image") != "example.com/selkie:1" {
		t.Errorf("%v: %v", err, all)
	}
}
