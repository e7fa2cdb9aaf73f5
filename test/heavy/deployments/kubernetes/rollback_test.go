package kubernetes

import (
	"context"
	"net/netip"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

const memberPort = 7946

// provideShell gives the containers of the manifest a shell, with which the agent answers queries.
// If there is a job, it runs in the agent's image, so that both are always of the same release.
func (n *namespace) provideShell(hasJob bool) {
	n.t.Helper()
	const (
		mount  = `"volumeMounts":[{"name":"shell","mountPath":"/bin"}]`
		agent  = `{"name":"selkie","env":[{"name":"SELKIE_ON_QUERY","value":"cat"}],` + mount + `}`
		job    = `{"name":"report","image":"selkie",` + mount + `}`
		copier = `{"name":"shell","image":"example.test/shell:dev","command":["/bin/sh","-c","cp /bin/sh /shell"],
			"securityContext":{"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]}},
			"volumeMounts":[{"name":"shell","mountPath":"/shell"}]}`
	)
	containers := `"initContainers":[` + copier + `],"containers":[` + agent + `]`
	if hasJob {
		containers = `"initContainers":[` + copier + `,` + agent + `],"containers":[` + job + `]`
	}
	patch := `{"spec":{"template":{"spec":{` + containers + `,"volumes":[{"name":"shell","emptyDir":{}}]}}}}`
	n.Run(`kubectl patch --local -f "$MANIFEST" -p '` + patch + `' -o yaml >with-shell.yaml; MANIFEST=with-shell.yaml`)
}

// startLoad puts all pods under load, from the moment at which they have an address.
func (n *namespace) startLoad() *recipe.Load {
	token := n.secret("token")
	return recipe.StartLoad(n.t, func() (agents []recipe.Agent) {
		for _, p := range n.pods.all() {
			if p.Status.PodIP.IsValid() {
				addr := netip.AddrPortFrom(p.Status.PodIP, memberPort).String()
				agents = append(agents, recipe.Agent{ID: p.String(), Addr: addr, Client: p.agent(token), Running: p.ready()})
			}
		}
		return agents
	})
}

// followLogs reads the whole log of each agent that becomes ready, because it ends with its pod.
// The result stops that, and returns the logs by pod.
func (n *namespace) followLogs() (stop func() map[string]string) {
	logs := make(map[string]*strings.Builder)
	var readers sync.WaitGroup
	stopSampling := sample(n.t, func(ctx context.Context) error {
		for _, p := range n.pods.ready() {
			if logs[p.String()] != nil {
				continue
			}
			logs[p.String()] = new(strings.Builder)
			kubectl := exec.CommandContext(ctx, "kubectl", "logs", "--follow", "--namespace", n.name, "-c", "selkie", p.Metadata.Name)
			kubectl.Stdout = logs[p.String()]
			if err := kubectl.Start(); err != nil {
				return err
			}
			readers.Go(func() { kubectl.Wait() })
		}
		return nil
	})
	return func() map[string]string {
		stopSampling()
		readers.Wait()
		texts := make(map[string]string)
		for name, log := range logs {
			texts[name] = log.String()
		}
		return texts
	}
}

// useManifestsOf replaces the manifests in the shell's directory with those of a revision, or with
// those of the working tree if that is empty.
func (n *namespace) useManifestsOf(revision string) {
	n.t.Helper()
	archive := "tar -cC '" + repositoryPath(n.t) + "' deploy/kubernetes"
	if revision != "" {
		archive = "git -C '" + repositoryPath(n.t) + "' archive " + revision + " deploy/kubernetes"
	}
	n.Run("rm -r deploy; " + archive + " | tar -x")
}

// adapt follows step 3 of a revision of the page, and adds the job if there is one.
func (n *namespace) adapt(revision, job string) {
	n.t.Helper()
	n.useManifestsOf(revision)
	for _, block := range n.workload.choose {
		n.Follow(block.At(revision))
	}
	if job != "" {
		if _, err := n.Try("test -e deploy/kubernetes/patches/volume.yaml"); err == nil {
			n.Follow(section("Keep the maps when all pods stop").Block(0).At(revision))
		}
		n.Follow(addJob.At(revision))
		n.Run("kubectl delete configmap job --ignore-not-found")
		n.provideJob(job)
	}
	n.provideShell(job != "")
}

// wantCalm watches the pods for as long as it takes to lose a lease or to declare a member down.
func (n *namespace) wantCalm() {
	n.t.Helper()
	pods, token := n.readyPods(), n.secret("token")
	recipe.Consistently(n.t, 10*time.Second, func() error { return listEachOther(n.t.Context(), pods, token) })
	n.wantNoRestarts()
}

func TestUpgradeAndRollbackUnderLoadLoseNothing(t *testing.T) {
	withJob := statefulSet
	withJob.name = "job"
	onEachNode := daemonSet
	onEachNode.choose = []recipe.Block{chooseDaemonSet, splitDaemonSet}
	forEachAlone(t, []workload{statefulSet, withJob, onEachNode}, func(t *testing.T, n *namespace) {
		var job string
		sink, lines := collectLines(t)
		if n.workload.name == withJob.name {
			job = recipe.Job(sink)
			n.Follow(createAppSecret.At(release))
		}
		n.adapt(release, job)
		n.Run("IMAGE=" + releaseImage)
		n.Follow(apply.At(release))
		n.finishRollout()
		if job != "" {
			recipe.AwaitRuns(t, 1, lines)
		}
		stopLogs := n.followLogs()
		load := n.startLoad()

		t.Log("the upgrade")
		n.adapt("", job)
		n.moveTo(image)
		n.wantCalm()
		load.WantWrites()

		t.Log("the rollback")
		n.moveTo(releaseImage)
		n.wantCalm()
		load.Stop()
		load.WantWrites()

		logs := stopLogs()
		if len(logs) != 3*replicas {
			t.Errorf("there are the logs of %d pods, want %d", len(logs), 3*replicas)
		}
		recipe.WantNobodyDown(t, logs)
		if job != "" {
			recipe.WantCleanHandovers(t, recipe.AwaitRuns(t, 3, lines))
		}
	})
}
