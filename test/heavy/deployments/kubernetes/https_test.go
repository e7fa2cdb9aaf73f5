package kubernetes

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

var (
	httpsOnMachines     = recipe.Section{Page: "docs/agent/access.md", Heading: "2. Create a certificate"}
	createAPICA         = httpsOnMachines.Block(0)
	issueAPICertificate = httpsOnMachines.Block(1)
	storeAPICertificate = section("HTTPS").Block(0)
	addHTTPS            = section("HTTPS").Block(1)
	addHTTPSToJob       = section("A job under a lease").Block(1)
)

func (n *namespace) chooseHTTPS() {
	n.t.Helper()
	n.Follow(createAPICA)
	n.issueForService()
	n.Follow(storeAPICertificate, addHTTPS)
}

// issueForService issues a certificate with the names that the page about Kubernetes gives.
func (n *namespace) issueForService() {
	n.t.Helper()
	names := regexp.MustCompile("NAMES=[^`\n]+")
	ofService := names.FindString(section("HTTPS").Text(n.t))
	n.Run(names.ReplaceAllLiteralString(issueAPICertificate.Text(n.t), ofService))
}

// awaitAPICertificate waits until every pod serves the certificate in api.pem to a client of the
// Service selkie-local, and accepts the app token.
func (n *namespace) awaitAPICertificate() {
	n.t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(n.Run(`kubectl get configmap selkie-api-ca -o jsonpath='{.data.ca\.crt}'`)))
	want, _ := pem.Decode([]byte(n.Run("cat api.pem")))
	config := &tls.Config{RootCAs: roots, ServerName: "selkie-local"}
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if got := state.PeerCertificates[0]; !bytes.Equal(got.Raw, want.Bytes) {
			return fmt.Errorf("the agent serves the certificate %x", got.SerialNumber)
		}
		return nil
	}
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: config}
	options := client.Options{Token: n.appToken(), HTTPClient: &http.Client{Timeout: podNetwork.Timeout, Transport: transport}}
	for _, p := range n.readyPods() {
		agent, err := client.New(strings.Replace(p.url(), "http:", "https:", 1), options)
		if err != nil {
			n.t.Fatal(err)
		}
		recipe.Eventually(n.t, promptly, func() error {
			_, err := agent.Members(n.t.Context())
			return err
		})
	}
}

func TestDaemonSetServesHTTPSAndRenewsItsCertificate(t *testing.T) {
	forEach(t, []workload{daemonSet}, func(t *testing.T, n *namespace) {
		n.Follow(splitDaemonSet)
		n.Run("sed -i s/readinessProbe/startupProbe/ deploy/kubernetes/patches/https.yaml")
		n.chooseHTTPS()
		n.Follow(createAppSecret, addAppToken, apply, awaitRollout)
		n.awaitAPICertificate()
		n.issueForService()
		n.Follow(storeAPICertificate, annotatePods)
		n.awaitAPICertificate()
		n.wantNoRestarts()
	})
}

func TestJobGetsItsLeaseOverHTTPS(t *testing.T) {
	forEach(t, []workload{statefulSet}, func(t *testing.T, n *namespace) {
		sink, lines := collectLines(t)
		n.chooseHTTPS()
		n.Follow(createAppSecret, addJob, addHTTPSToJob)
		n.provideJob(recipe.Job(sink))
		n.Follow(apply, awaitRollout)
		recipe.AwaitRuns(t, 1, lines)
		n.awaitAPICertificate()
		n.wantNoKeyOrSocket(n.readyPods()[0])
		n.wantNoRestarts()
	})
}
