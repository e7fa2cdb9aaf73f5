package kubernetes

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

// The nodes of .ci/kubernetes have these images.
const (
	image = "example.test/selkie:dev"
)

// These name the latest release and its image. .ci/kubernetes sets the variable.
var (
	release      = os.Getenv("LATEST_RELEASE")
	releaseImage = "example.test/selkie:" + release
)

// TestMain keeps the scenarios away from any cluster and network but those of the sandbox.
func TestMain(m *testing.M) {
	if sandbox := os.Getenv("SANDBOX"); sandbox == "" || os.Getenv("KUBECONFIG") != filepath.Join(sandbox, "kubeconfig") {
		fmt.Fprintln(os.Stderr, "these tests need a cluster of their own: run .ci/deploy kubernetes")
		os.Exit(1)
	}
	m.Run()
}

// A namespace is a Kubernetes namespace for one scenario, with a shell whose kubectl uses it. The
// shell's directory has a copy of the manifests.
type namespace struct {
	*recipe.Shell
	t        *testing.T
	name     string
	workload workload
	pods     *podWatch
}

func newNamespace(t *testing.T, w workload) *namespace {
	t.Helper()
	dir, name := t.TempDir(), w.name+"-"+strings.ToLower(rand.Text()[:6])
	if err := os.CopyFS(filepath.Join(dir, "deploy/kubernetes"), os.DirFS(recipe.Repository+"/deploy/kubernetes")); err != nil {
		t.Fatal(err)
	}
	n := &namespace{Shell: recipe.NewShell(t, dir), t: t, name: name, workload: w}
	n.Run(fmt.Sprintf(`
		NAMESPACE=%s IMAGE=%s
		cp "$KUBECONFIG" kubeconfig
		KUBECONFIG=$PWD/kubeconfig
		kubectl config set-context --current --namespace "$NAMESPACE"
		kubectl create namespace "$NAMESPACE"
		kubectl label namespace "$NAMESPACE" pod-security.kubernetes.io/enforce=restricted`, name, image))
	t.Cleanup(n.remove)
	n.provideVolumes()
	n.pods = watchPods(t, name)
	return n
}

// remove deletes the namespace. After a failure it first logs what the pods have to say.
func (n *namespace) remove() {
	if n.t.Failed() {
		report, _ := n.Try(`kubectl get pods -o wide; kubectl get events --field-selector type=Warning
			kubectl logs -l app=selkie --prefix --tail 40 --ignore-errors`)
		n.t.Log(report)
	}
	n.Run(`kubectl delete namespace "$NAMESPACE" --wait=false`)
}

// secret returns an item of the Secret selkie.
func (n *namespace) secret(item string) string {
	n.t.Helper()
	value, err := base64.StdEncoding.DecodeString(n.Run("kubectl get secret selkie -o jsonpath={.data." + item + "}"))
	if err != nil || len(value) == 0 {
		n.t.Fatalf("the Secret has no %s: %v", item, err)
	}
	return string(value)
}

// rollOut applies the workload, and checks that its pods are one cluster as soon as the rollout
// ends.
func (n *namespace) rollOut() {
	n.t.Helper()
	n.Follow(apply)
	n.finishRollout()
}

// finishRollout waits for a rollout, and checks that the pods are one cluster as soon as it ends.
func (n *namespace) finishRollout() {
	n.t.Helper()
	token := n.secret("token")
	n.Follow(awaitRollout)
	if err := listEachOther(n.t.Context(), n.readyPods(), token); err != nil {
		n.t.Fatal(err)
	}
}

// readyPods returns all pods, once the watch has seen that they are ready.
func (n *namespace) readyPods() (pods []pod) {
	n.t.Helper()
	recipe.Eventually(n.t, recipe.Patience, func() error {
		if pods = n.pods.ready(); len(pods) != replicas {
			return fmt.Errorf("the ready pods are %v", pods)
		}
		return nil
	})
	return pods
}

// scaleToZero stops all pods, and waits until they are gone.
func (n *namespace) scaleToZero() {
	n.t.Helper()
	n.Run(n.workload.stop)
	recipe.Eventually(n.t, recipe.Patience, func() error {
		if pods := n.pods.all(); len(pods) > 0 {
			return fmt.Errorf("%v have not stopped", pods)
		}
		return nil
	})
}
