package releases

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// tlsFlags returns the flags for mutual TLS with one self-signed certificate, which all agents
// share.
func tlsFlags(t *testing.T) []string {
	t.Helper()
	const peer = "members.example.com"
	public, private, err := ed25519.GenerateKey(nil)
	assert.Must(t, err)
	template := &x509.Certificate{
		DNSNames: []string{peer}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	assert.Must(t, errors.Join(certErr, keyErr))
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	path := filepath.Join(t.TempDir(), "member.pem")
	assert.Must(t, os.WriteFile(path, text, 0o600))
	return []string{"--tls-cert", path, "--tls-key", path, "--tls-ca", path, "--tls-peer", peer}
}

func TestServicesAndDrainSurviveAnUpgradeAndADowngrade(t *testing.T) {
	beginMixedTest(t)
	for name, flags := range map[string][]string{"udp": nil, "tls": tlsFlags(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			replaceServers(t, append(flags, "--service", "web=8080"))
		})
	}
}

// replaceServers upgrades and then downgrades two agents that offer a service, of which one is
// drained.
func replaceServers(t *testing.T, flags []string) {
	const offer = "selkie.service.web:0.0.0.0:8080"
	c := NewCluster(t)
	serving, drained := c.Add(Latest, flags...), c.Add(Latest, flags...)
	c.Join()
	assert.Must(t, drained.Post("/api/v1/drain", Object{"reason": "repair"}, nil))
	for _, v := range []*Version{Current, Latest} {
		for _, a := range c.Agents {
			a.Replace(v)
			c.AwaitAlive()
			awaitTags(t, drained, serving, offer)
			awaitTags(t, serving, drained, "selkie.drained:repair "+offer+" weight:0")
		}
	}
	assert.Must(t, drained.Post("/api/v1/resume", nil, nil))
	awaitTags(t, serving, drained, offer)
	for _, a := range c.Agents {
		checkEvents(t, a)
	}
}
