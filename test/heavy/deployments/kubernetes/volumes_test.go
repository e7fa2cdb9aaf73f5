package kubernetes

import (
	"fmt"
	"strings"
	"testing"
)

// becomeAnotherUser is a patch for a user and group that the image does not know.
const becomeAnotherUser = `{"spec":{"template":{"spec":{"securityContext":{"runAsUser":12345,"runAsGroup":12345,"fsGroup":12345}}}}}`

// provideVolumes makes a local PersistentVolume for each claim. Its directory belongs to root, as
// that of a new file system does.
func (n *namespace) provideVolumes() {
	n.t.Helper()
	for i := range replicas {
		n.Run(fmt.Sprintf(`volume=$NAMESPACE-%[1]d
mkdir -m 0755 "$SANDBOX/$volume"
kubectl create -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $volume}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  claimRef: {namespace: $NAMESPACE, name: data-selkie-%[1]d}
  local: {path: $SANDBOX/$volume}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node%[2]d]}]
END`, i, i+1))
	}
}

func TestMapsOnVolumesSurviveAStopOfAllPods(t *testing.T) {
	forEach(t, []workload{statefulSet, tlsSet}, func(t *testing.T, n *namespace) {
		n.rollOut()
		n.writeEntry()
		n.guardEntry()

		n.scaleToZero()
		// The files of the first user are of use to the second only through fsGroup.
		n.Run(`kubectl patch "$WORKLOAD" -p '` + becomeAnotherUser + `'`)
		n.Run(n.workload.start)
		n.finishRollout()
		n.wantEntry()
		n.Run(fmt.Sprintf(`kubectl exec "$WORKLOAD" -- selkie map set --sync %s written again`, mapName))

		token := n.secret("token")
		for _, p := range n.readyPods() {
			problems, err := p.agent(token).Problems(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, problem := range problems {
				if problem.Kind == "storage" || problem.Kind == "set-aside" {
					t.Errorf("%v: %+v", p, problem)
				}
			}
		}
	})
}

func TestAnotherUserHasASocketInAnEmptyDir(t *testing.T) {
	forEach(t, []workload{statefulSet}, func(t *testing.T, n *namespace) {
		// The probes need the API at a port, so they go with it.
		const withoutHTTP = `{"spec":{"replicas":1,"template":{"spec":{"containers":[{"name":"selkie",
			"readinessProbe":null,"livenessProbe":null,"env":[{"name":"SELKIE_ADMIN","$patch":"delete"}]}]}}}}`
		emptyDir := "spec:\n template:\n  spec:\n   " + strings.ReplaceAll(socketDirectory.Text(t), "\n", "\n   ")
		for _, patch := range []string{becomeAnotherUser, withoutHTTP, emptyDir} {
			n.Run(`kubectl patch --local -f "$MANIFEST" -p '` + patch + `' -o yaml >patched; mv patched "$MANIFEST"`)
		}
		n.Follow(apply)
		n.Run(`kubectl rollout status "$WORKLOAD"; kubectl exec "$WORKLOAD" -- selkie wait --members 1 --timeout 1m`)
		if log := n.Run(`kubectl logs "$WORKLOAD"`); !strings.Contains(log, "/tmp/selkie-12345/") {
			t.Errorf("the socket is not in /tmp:\n%s", log)
		}
	})
}
