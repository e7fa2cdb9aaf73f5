package kubernetes

import (
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

// replicas is the number of pods of every workload: the cluster has three nodes.
const replicas = 3

// A workload is one of the manifests that run agents.
type workload struct {
	name        string
	choose      []recipe.Block // the steps before it is applied
	stop, start string         // scripts that scale it to zero and back
}

const (
	scaleDown = `kubectl scale "$WORKLOAD" --replicas 0`
	scaleUp   = `kubectl scale "$WORKLOAD" --replicas 3`
)

var (
	statefulSet = workload{"statefulset", []recipe.Block{chooseStatefulSet}, scaleDown, scaleUp}
	tlsSet      = workload{"tls", []recipe.Block{makeCertificates, chooseTLS}, scaleDown, scaleUp}
	daemonSet   = workload{
		"daemonset", []recipe.Block{chooseDaemonSet},
		`kubectl patch "$WORKLOAD" -p '{"spec":{"template":{"spec":{"nodeSelector":{"no-such":"label"}}}}}'`,
		`kubectl patch "$WORKLOAD" -p '{"spec":{"template":{"spec":{"nodeSelector":null}}}}'`,
	}
	workloads = []workload{statefulSet, tlsSet, daemonSet}

	// The new pods of these workloads remember no members, so they depend on their seeds.
	setWithoutVolumes    = workload{"no-volumes", []recipe.Block{chooseStatefulSet, removeVolumes}, scaleDown, scaleUp}
	tlsSetWithoutVolumes = workload{"tls-no-volumes", []recipe.Block{makeCertificates, chooseTLS, removeVolumes}, scaleDown, scaleUp}
	withoutVolumes       = []workload{setWithoutVolumes, tlsSetWithoutVolumes, daemonSet}
)

// forEach runs a scenario for some workloads side by side, and beside other tests. Each gets a
// namespace with the Secret, where the workload is chosen but not yet applied.
func forEach(t *testing.T, workloads []workload, scenario func(*testing.T, *namespace)) {
	t.Parallel()
	forEachAlone(t, workloads, scenario)
}

// forEachAlone is forEach for a scenario whose load leaves no CPU time for other tests.
func forEachAlone(t *testing.T, workloads []workload, scenario func(*testing.T, *namespace)) {
	for _, w := range workloads {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			scenario(t, prepare(t, w))
		})
	}
}

// prepare makes a namespace, and follows the page up to the step that applies the workload.
func prepare(t *testing.T, w workload) *namespace {
	t.Helper()
	n := newNamespace(t, w)
	n.Follow(createSecret)
	n.Follow(w.choose...)
	return n
}
