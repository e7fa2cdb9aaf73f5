package kubernetes

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

// jobTTL is what the manual recommends for a job that should outlast a restart of its agent.
const jobTTL = 30 * time.Second

func (n *namespace) appToken() string {
	n.t.Helper()
	return strings.TrimSpace(n.Run("kubectl get secret selkie-app -o jsonpath={.data.token} | base64 -d"))
}

// startJob rolls out a workload that has the patches for a job. It returns the pod that gets the
// lease, and a function that returns the lines of all jobs.
func (n *namespace) startJob() (holder pod, lines func() string) {
	n.t.Helper()
	sink, lines := collectLines(n.t)
	n.provideJob(recipe.Job(sink))
	n.rollOut()
	runs := recipe.AwaitRuns(n.t, 1, lines)
	pods := n.readyPods()
	index := slices.IndexFunc(pods, func(p pod) bool { return p.Metadata.Name == runs[len(runs)-1].Place })
	return pods[index], lines
}

func (n *namespace) runInJob(p pod, script string) string {
	n.t.Helper()
	return strings.TrimSpace(n.Run("kubectl exec " + p.Metadata.Name + " -c report -- sh -c '" + script + "'"))
}

// wantOnlyToken checks that the job's container has a token, and no file of a key.
func (n *namespace) wantOnlyToken(p pod, token string) {
	n.t.Helper()
	if n.runInJob(p, "cat /etc/selkie*/*") != token {
		n.t.Errorf("the job does not have just its token: %s", n.runInJob(p, "ls /etc/selkie*"))
	}
	n.wantNoKeyOrSocket(p)
}

func (n *namespace) wantNoKeyOrSocket(p pod) {
	n.t.Helper()
	const search = `find / -path /proc -prune -o -path /sys -prune -o -name "*key" -print -o -type s -print`
	if found := n.runInJob(p, search); found != "" {
		n.t.Errorf("the job has the files %s", found)
	}
}

func TestJobNeedsOnlyTheAppToken(t *testing.T) {
	forEach(t, []workload{statefulSet}, func(t *testing.T, n *namespace) {
		n.Run(fmt.Sprintf("sed -i 's/lead, report,/& --ttl=%v,/' deploy/kubernetes/patches/lead.yaml", jobTTL))
		n.Follow(createAppSecret, addJob)
		holder, lines := n.startJob()
		started := lines()
		old := n.appToken()
		n.wantOnlyToken(holder, old)
		if said := n.runInJob(holder, "! selkie leave 2>&1"); !strings.Contains(said, "admin role") {
			t.Errorf("selkie leave prints %q", said)
		}

		t.Log("the token changes")
		n.Run(strings.Replace(replaceToken.Text(t), "secret selkie", "secret selkie-app", 1))
		n.Follow(annotatePods)
		recipe.Eventually(t, promptly, func() error {
			_, err := holder.agent(old).Self(t.Context())
			if !hasStatus(err, http.StatusUnauthorized) {
				return fmt.Errorf("%v does not refuse the old token", holder)
			}
			return nil
		})

		t.Log("the agent restarts")
		_, err := holder.agent(n.secret("token")).LeaveForRestart(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		recipe.Consistently(t, jobTTL+10*time.Second, func() error {
			if now := lines(); now != started {
				return fmt.Errorf("the job was interrupted:\n%s", now)
			}
			return nil
		})
		restarts := n.Run("kubectl get pod " + holder.Metadata.Name +
			" -o jsonpath='{.status.initContainerStatuses[0].restartCount} {.status.containerStatuses[0].restartCount}'")
		if restarts != "1 0" {
			t.Errorf("the restarts of the agent and the job are %s, want 1 0", restarts)
		}
	})
}

// Without lead-app-token.yaml, lead.yaml gives the job the admin token.
func TestJobWithoutTheAppSecretRunsAndHasNoKey(t *testing.T) {
	forEach(t, []workload{statefulSet, tlsSet}, func(t *testing.T, n *namespace) {
		n.Run(`kubectl patch --local -f "$MANIFEST" --type json --patch-file deploy/kubernetes/patches/lead.yaml -o yaml >selkie-lead.yaml
			MANIFEST=selkie-lead.yaml`)
		holder, _ := n.startJob()
		n.wantOnlyToken(holder, n.secret("token"))
	})
}

func TestDaemonSetAcceptsTheAppToken(t *testing.T) {
	forEach(t, []workload{daemonSet}, func(t *testing.T, n *namespace) {
		n.Follow(splitDaemonSet, createAppSecret, addAppToken)
		n.rollOut()
		n.Run("kubectl get service selkie-local")
		agent := n.readyPods()[0].agent(n.appToken())
		err := agent.Write(t.Context(), "settings", client.Entry{Key: "rate", Value: []byte("100")})
		if err != nil {
			t.Error(err)
		}
		_, err = agent.Leave(t.Context())
		if !hasStatus(err, http.StatusForbidden) {
			t.Errorf("a leave with the app token returns %v", err)
		}
	})
}
