package recipes

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/certtest"
)

// blocksAfter returns the shell blocks that follow a heading of docs/reference/certificates.md.
func blocksAfter(t *testing.T, heading string) (blocks []string) {
	t.Helper()
	_, rest, _ := strings.Cut(shipped(t, "docs/reference/certificates.md"), heading+"\n")
	for _, match := range regexp.MustCompile("```sh\n([^`]*)```").FindAllStringSubmatch(rest, -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

// asRoot runs a script in a root shell on the machine of a service.
func (s *service) asRoot(script string) (string, error) {
	root := *s.machine
	root.user, root.env = syscall.Credential{}, []string{"PATH=/usr/bin:/bin"}
	return root.try("/bin/sh", "-ec", script)
}

// startServiceWithCertificate starts a service that has a key, and gives root the files for its
// switch to TLS.
func startServiceWithCertificate(m *machine, key selkie.Key, dir, name string) *service {
	s := newService(m, key)
	for _, program := range []string{"install", "grep", "sed"} {
		m.install(programPath(m.t, program), "/usr/bin/"+program)
	}
	m.write("/etc/group", fmt.Sprintf("selkie:x:%d:\n", m.user.Gid), 0o644)
	for to, from := range map[string]string{"a.pem": name + ".pem", "a.key": name + ".key", "ca.pem": "ca.pem"} {
		assert.Must(m.t, os.Link(filepath.Join(dir, from), m.outside(to)))
	}
	s.start()
	return s
}

func TestClusterSwitchesFromAKeyToTLSAsTheManualSays(t *testing.T) {
	t.Parallel()
	all, key := newMachines(t, "cache-5 10.0.0.5", "cache-6 10.0.0.6", "cache-7 10.0.0.7"), selkie.NewKey()
	dir, steps := makeCertificatesOfThePage(t), blocksAfter(t, "## Switch a running cluster")
	assert.Equal(t, "the number of steps", len(steps), 3)
	var services []*service
	for i, m := range all {
		services = append(services, startServiceWithCertificate(m, key, dir, "abc"[i:i+1]))
	}
	wantOneCluster(t, all)
	for _, s := range append(services, services[0]) { // the step is safe to repeat
		said, err := s.asRoot(steps[0])
		if err != nil || !regexp.MustCompile(`restart.*tls-cert`).MatchString(said) || strings.Contains(said, "warning") {
			t.Fatalf("%v: %s", err, said)
		}
	}
	_, check, _ := strings.Cut(steps[1], "systemctl restart selkie && ")
	for i, s := range services {
		s.run("selkie", "map", "set", "switch", fmt.Sprint("before-", i), "yes")
		_, err := s.asRoot(check)
		wantError(t, "the check before the restart", err, "exit status 1")
		s.main.end(syscall.SIGUSR2)
		s.wantNotice("STOPPING=1")
		s.start()
		_, err = s.asRoot(check)
		assert.Must(t, err)
		if i == 1 {
			for _, s := range services {
				_, err = s.asRoot("selkie access --timeout 1s")
				wantError(t, "the check while a member is missed", err, "exit status 5")
			}
		}
	}
	for _, s := range services {
		eventually(t, func() error {
			said, err := s.asRoot(steps[2] + "selkie map list switch")
			if err == nil && strings.Count(said, "=yes") != len(services) {
				err = fmt.Errorf("a write is lost: %s", said)
			}
			return err
		})
	}
}

func TestDownloadJobOfTheManualInstallsOnlyAValidAndCurrentList(t *testing.T) {
	programPath(t, "openssl")
	programPath(t, "curl")
	ca, dir := certtest.NewCA("ca"), t.TempDir()
	list := func(by *certtest.Cert, age time.Duration) []byte {
		template := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now().Add(-age), NextUpdate: time.Now().Add(time.Hour)}
		der, err := x509.CreateRevocationList(rand.Reader, template, by.Certificate, by.Key)
		assert.Must(t, err)
		return der
	}
	assert.Must(t, os.WriteFile(filepath.Join(dir, "ca.pem"), ca.PEM(), 0o600))
	var installed []byte
	for i, download := range []struct {
		content []byte
		isGood  bool
	}{
		{list(ca, time.Hour), true}, {nil, false}, {[]byte("<html>"), false}, {list(ca, 2*time.Hour), false},
		{list(certtest.NewCA("ca"), 0), false}, {list(ca, 0), true},
	} {
		assert.Must(t, os.WriteFile(filepath.Join(dir, "served"), download.content, 0o600))
		sh := exec.CommandContext(t.Context(), "sh", "-c", blocksAfter(t, "## Keep revocation lists current")[0])
		sh.Dir, sh.Env = dir, append(os.Environ(), "CRL_URL=file://"+filepath.Join(dir, "served"))
		said, err := sh.CombinedOutput()
		if download.isGood {
			installed = append(ca.PEM(), pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: download.content})...)
		}
		if (err == nil) != download.isGood || mustRead(t, filepath.Join(dir, "trust.pem")) != string(installed) {
			t.Errorf("download %d: %v: %s", i, err, said)
		}
	}
}

// makeCertificatesOfThePage runs the commands of docs/agent/encryption.md, and returns their
// directory.
func makeCertificatesOfThePage(t *testing.T) string {
	t.Helper()
	programPath(t, "openssl")
	sh := exec.CommandContext(t.Context(), "sh", "-ec", part(t, shipped(t, "docs/agent/encryption.md"), "^(umask[^`]*)"))
	sh.Dir = t.TempDir()
	if said, err := sh.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	return sh.Dir
}

func TestAgentsOfTheTLSPageFormACluster(t *testing.T) {
	t.Parallel()
	all := newMachines(t, "a 10.0.0.1", "b 10.0.0.2", "c 10.0.0.3")
	dir := makeCertificatesOfThePage(t)
	for _, m := range all {
		for _, file := range []string{m.name + ".pem", m.name + ".key", "ca.pem"} {
			assert.Must(t, os.Link(filepath.Join(dir, file), m.outside(file)))
		}
		m.network.Filter(t, "ip", "input", noUDP)
		line := part(t, shipped(t, "docs/agent/encryption.md"), `^(selkie agent --bind `+m.ip.String()+` .*)`)
		m.start(m.command(strings.Fields(line + " --name " + m.name)...)).serves()
	}
	wantOneCluster(t, all)
}
