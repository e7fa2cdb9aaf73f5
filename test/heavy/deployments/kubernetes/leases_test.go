package kubernetes

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

// controlPlane is the address at which the pods reach the tests.
const controlPlane = "10.200.0.1"

// collectLines returns a command for pods, and a function that returns all that was piped to it.
func collectLines(t *testing.T) (sink string, lines func() string) {
	t.Helper()
	listener, err := net.Listen("tcp", controlPlane+":0")
	if err != nil {
		t.Fatal(err)
	}
	var (
		mu     sync.Mutex
		all    strings.Builder
		reader sync.WaitGroup
	)
	reader.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			line, _ := io.ReadAll(conn) // a missing line fails the scenario
			conn.Close()
			mu.Lock()
			all.Write(line)
			mu.Unlock()
		}
	})
	t.Cleanup(reader.Wait)
	t.Cleanup(func() { listener.Close() })
	return "nc " + strings.Replace(listener.Addr().String(), ":", " ", 1), func() string {
		mu.Lock()
		defer mu.Unlock()
		return all.String()
	}
}

// provideJob stands in for the reader's image: it mounts a script where the patch expects the
// command.
func (n *namespace) provideJob(script string) {
	n.t.Helper()
	const mount = `{"spec":{"template":{"spec":{
		"containers":[{"name":"report","image":"example.test/shell:dev",
			"env":[{"name":"PLACE","valueFrom":{"fieldRef":{"fieldPath":"metadata.name"}}}],
			"volumeMounts":[{"name":"job","mountPath":"/usr/local/bin"}]}],
		"volumes":[{"name":"job","configMap":{"name":"job","defaultMode":365}}]}}}}`
	n.Run("kubectl create configmap job --from-file=report-scheduler=/dev/stdin <<'END'\n" + script + "END")
	n.Run(`kubectl patch --local -f "$MANIFEST" -p '` + mount + `' -o yaml >patched; mv patched "$MANIFEST"`)
}

func (n *namespace) wantNoRestarts() {
	n.t.Helper()
	restarts := n.Run(`kubectl get pods -o jsonpath='{..restartCount}'`)
	if strings.Trim(restarts, "0 ") != "" {
		n.t.Errorf("containers have restarted: %s", restarts)
	}
}

func TestJobUnderALeaseIsHandedOverAtOnce(t *testing.T) {
	forEach(t, []workload{statefulSet, tlsSet}, func(t *testing.T, n *namespace) {
		sink, lines := collectLines(t)
		n.Follow(createAppSecret, addJob)
		n.provideJob(recipe.Job(sink))
		n.rollOut()
		runs := recipe.AwaitRuns(t, 1, lines)

		// handOver runs a script that stops at least the holder's pod.
		handOver := func(script string) {
			t.Log(script)
			before := len(runs)
			n.Run(script)
			recipe.AwaitRuns(t, before+1, lines)
			n.readyPods()
			n.finishRollout()
			runs = recipe.AwaitRuns(t, before+1, lines)
			recipe.WantCleanHandovers(t, runs[before-1:])
			n.wantNoRestarts()
		}
		for range 3 {
			handOver(fmt.Sprint("kubectl delete pod ", runs[len(runs)-1].Place))
		}
		handOver(`kubectl rollout restart "$WORKLOAD"; kubectl rollout status "$WORKLOAD"`)
	})
}
