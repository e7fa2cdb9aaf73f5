package kubernetes

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/selkie-go/selkie/deploy/e2e/internal/recipe"
)

// installRelease installs 0.3 with its own manifests and the commands of its own page.
func (n *namespace) installRelease() {
	n.t.Helper()
	repository, err := filepath.Abs(recipe.Repository)
	if err != nil {
		n.t.Fatal(err)
	}
	n.Run(fmt.Sprintf(`(
		mkdir release && cd release
		git -C '%s' archive %s deploy/kubernetes docs/kubernetes.md | tar -x
		sed -n '/^umask/,/>selkie.yaml$/p' docs/kubernetes.md | sed "s|deploy/kubernetes/statefulset.yaml|$MANIFEST|" | IMAGE=%s sh -e
		kubectl apply -f selkie.yaml
	)`, repository, release, releaseImage))
	// The pods of 0.3 may be ready before they have found each other.
	n.Follow(awaitRollout)
	pods, token := n.readyPods(), n.secret("token")
	recipe.Eventually(n.t, recipe.Patience, func() error { return listEachOther(n.t.Context(), pods, token) })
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
			key, token, old := n.secret("key"), n.secret("token"), n.readyPods()

			n.guardEntry()
			n.rollOut()
			n.wantReplaced(old)
			n.wantEntry()
			if n.secret("key") != key || n.secret("token") != token {
				t.Error("the Secret has changed")
			}
			if images := n.Run("kubectl get pods -o jsonpath='{.items[*].spec.containers[*].image}' | xargs -n 1 | sort -u"); images != image+"\n" {
				t.Errorf("the pods run %s", images)
			}
		})
	}
}
