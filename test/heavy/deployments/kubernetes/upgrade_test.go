package kubernetes

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

func repositoryPath(t *testing.T) string {
	t.Helper()
	path, err := filepath.Abs(recipe.Repository)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// installRelease installs the latest release with its own manifests and the commands of its own
// page.
func (n *namespace) installRelease() {
	n.t.Helper()
	n.Run(fmt.Sprintf(`(
		mkdir release && cd release
		git -C '%s' archive %s deploy/kubernetes docs/agent/kubernetes.md | tar -x
		sed -n -e "/^printf 'key=/,+1p" -e '/^kubectl apply -f .*cluster.yaml$/,+1p' docs/agent/kubernetes.md | IMAGE=%s sh -e
	)`, repositoryPath(n.t), release, releaseImage))
	n.finishRollout()
}

// lacksClaims reports whether the manifest claims volumes, and the running workload does not.
func (n *namespace) lacksClaims() bool {
	n.t.Helper()
	const claims = " -o jsonpath='{.spec.volumeClaimTemplates}'"
	running := n.Run(`kubectl get "$WORKLOAD"` + claims)
	return running == "" && n.Run(`kubectl create --dry-run=client -f "$MANIFEST"`+claims) != ""
}

// moveTo replaces the pods with those of an image, as the page says for an upgrade and a rollback.
func (n *namespace) moveTo(image string) {
	n.t.Helper()
	old := n.readyPods()
	n.Run("IMAGE=" + image)
	if n.lacksClaims() {
		n.Follow(replaceSet)
		n.finishRollout()
	} else {
		n.rollOut()
	}
	n.wantReplaced(old)
	// The rollout of the DaemonSet is finished while its last old pod is still stopping.
	if n.workload.name == daemonSet.name {
		for _, p := range old {
			n.Run("kubectl wait --for=delete --timeout=1m pod/" + p.Metadata.Name)
		}
	}
	if images := n.Run("kubectl get pods -o jsonpath='{.items[*].spec.containers[*].image}' | xargs -n 1 | sort -u"); images != image+"\n" {
		n.t.Errorf("the pods run %s", images)
	}
}

func TestUpgradeKeepsTheKeyTheTokenAndTheMaps(t *testing.T) {
	t.Parallel()
	for _, w := range workloads {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			n := newNamespace(t, w)
			n.Follow(w.choose...)
			n.installRelease()
			n.writeEntry()
			key, token := n.secret("key"), n.secret("token")

			n.guardEntry()
			n.moveTo(image)
			n.wantEntry()
			if n.secret("key") != key || n.secret("token") != token {
				t.Error("the Secret has changed")
			}
			if w.name != daemonSet.name {
				n.wantEntryAfterAStopOfAllPods()
			}
		})
	}
}

func TestUpgradeWithoutVolumesKeepsTheMaps(t *testing.T) {
	t.Parallel()
	n := newNamespace(t, setWithoutVolumes)
	n.Follow(chooseStatefulSet)
	n.installRelease()
	if !n.lacksClaims() {
		t.Skip("the release claims volumes")
	}
	n.writeEntry()
	old := n.readyPods()

	n.guardEntry()
	n.Follow(removeVolumes)
	n.rollOut()
	n.wantReplaced(old)
	n.wantEntry()
}

func (n *namespace) wantEntryAfterAStopOfAllPods() {
	n.t.Helper()
	n.scaleToZero()
	n.Run(n.workload.start)
	n.finishRollout()
	n.wantEntry()
}

func TestVolumesCanBeAddedToRunningPods(t *testing.T) {
	forEach(t, []workload{setWithoutVolumes}, func(_ *testing.T, n *namespace) {
		n.rollOut()
		n.writeEntry()
		n.guardEntry()
		n.Follow(chooseStatefulSet, replaceSet)
		n.finishRollout()
		n.wantEntryAfterAStopOfAllPods()
	})
}
