package kubernetes

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

const restart = `kubectl rollout restart "$WORKLOAD"`

// wantReplaced checks that none of the old pods is among the ready ones.
func (n *namespace) wantReplaced(old []pod) {
	n.t.Helper()
	if pods := n.readyPods(); slices.ContainsFunc(pods, func(p pod) bool { return p.in(old) }) {
		n.t.Fatalf("the pods are %v, and were %v", pods, old)
	}
}

func TestPodsFormOneClusterAtFirstAndAfterScalingToZero(t *testing.T) {
	// The page offers these two changes of the manifest.
	fullName := regexp.MustCompile("`(--join=.*NAMESPACE.*?)`").FindStringSubmatch(ownManifests.Text(t))
	if fullName == nil {
		t.Fatal("the page has no full seed name")
	}
	edits := map[string]string{
		"parallel":  `s/^spec:$/&\n  podManagementPolicy: Parallel/`,
		"full-name": "s/--join=.*/" + fullName[1] + "/",
	}
	all := slices.Clone(workloads)
	for name := range edits {
		variant := statefulSet
		variant.name = name
		all = append(all, variant)
	}
	forEach(t, all, func(_ *testing.T, n *namespace) {
		if edit, ok := edits[n.workload.name]; ok {
			n.Run(`sed -i.orig '` + strings.ReplaceAll(edit, "NAMESPACE", n.name) + `' "$MANIFEST"; if cmp -s "$MANIFEST"{,.orig}; then exit 1; fi`)
		}
		n.rollOut()
		n.scaleToZero()
		n.Run(n.workload.start)
		n.finishRollout()
	})
}

func TestRollingRestartKeepsTheMapsInEveryReadyPod(t *testing.T) {
	forEach(t, workloads, func(_ *testing.T, n *namespace) {
		n.rollOut()
		n.writeEntry()
		old := n.readyPods()
		n.guardEntry()
		n.Run(restart)
		n.finishRollout()
		n.wantReplaced(old)
		n.wantEntry()
	})
}

func TestDaemonSetOnOneNodeKeepsTheMapsThroughARollout(t *testing.T) {
	forEach(t, []workload{daemonSet}, func(t *testing.T, n *namespace) {
		n.Run(`node=$(kubectl get nodes -o jsonpath='{.items[0].metadata.labels.kubernetes\.io/hostname}')
			sed -i "s|^    spec:$|&\n      nodeSelector: {kubernetes.io/hostname: $node}|" "$MANIFEST"`)
		n.Follow(apply, awaitRollout)
		old := n.awaitOnlyPod(nil)
		n.Run(fmt.Sprintf(`kubectl exec "$WORKLOAD" -- selkie map set %s %s %s`, mapName, mapKey, mapValue))
		n.guardEntry()
		n.Run(restart)
		if err := haveEntry(t.Context(), n.awaitOnlyPod(old), n.secret("token")); err != nil {
			t.Error(err)
		}
	})
}

// awaitOnlyPod waits until there is a single pod, which is ready and not among the old ones.
func (n *namespace) awaitOnlyPod(old []pod) (pods []pod) {
	n.t.Helper()
	recipe.Eventually(n.t, recipe.Patience, func() error {
		pods = n.pods.all()
		if len(pods) != 1 || !pods[0].ready() || pods[0].in(old) {
			return fmt.Errorf("the pods are %v", pods)
		}
		return nil
	})
	return pods
}

func TestRepeatingTheInstallationChangesNothing(t *testing.T) {
	forEach(t, []workload{statefulSet}, func(t *testing.T, n *namespace) {
		n.rollOut()
		key, token, pods := n.secret("key"), n.secret("token"), n.readyPods()
		if _, err := n.Try(createSecret.Text(t)); err == nil || !strings.Contains(err.Error(), "already exists") {
			t.Errorf("creating the Secret again: %v", err)
		}
		n.rollOut()
		if n.secret("key") != key || n.secret("token") != token {
			t.Error("the Secret has changed")
		}
		for _, p := range n.readyPods() {
			if !p.in(pods) {
				t.Errorf("%v is a new pod", p)
			}
		}
	})
}

func TestLocalServiceLeadsToTheAgentOfTheSameNode(t *testing.T) {
	forEach(t, []workload{daemonSet}, func(t *testing.T, n *namespace) {
		n.rollOut()
		for _, p := range n.readyPods() {
			var info string
			recipe.Eventually(t, recipe.Patience, func() (err error) { // kube-proxy lags behind
				info, err = n.Try("kubectl exec " + p.Metadata.Name + " -- selkie info --admin http://selkie-local:7947")
				return err
			})
			if !strings.Contains(info, p.Metadata.Name) {
				t.Errorf("%v has reached another agent:\n%s", p, info)
			}
		}
	})
}
