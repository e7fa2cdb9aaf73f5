package kubernetes

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

// standstill is how long a pod must stay unready. Without --strict-bootstrap, an agent gives up on
// a silent seed after ten seconds, and Kubernetes notices that two seconds later.
const standstill = 20 * time.Second

// awaitNewPod waits for a pod that is not among the old ones, and puts its name into POD.
func (n *namespace) awaitNewPod(old []pod) {
	n.t.Helper()
	recipe.Eventually(n.t, recipe.Patience, func() error {
		pods := n.pods.all()
		i := slices.IndexFunc(pods, func(p pod) bool { return !p.in(old) && p.Status.PodIP.IsValid() })
		if i < 0 {
			return fmt.Errorf("there is no new pod among %v", pods)
		}
		n.Run("POD=" + pods[i].Metadata.Name)
		return nil
	})
}

// namesCause returns an error unless the pod of POD names a cause, both when it is asked and in its
// log.
func (n *namespace) namesCause(cause string) error {
	n.t.Helper()
	for _, script := range []string{askPod.Text(n.t), `kubectl logs "$POD"`} {
		output, err := n.Try(script)
		if err != nil {
			return err
		}
		if !regexp.MustCompile(`no-seed.*` + regexp.QuoteMeta(cause) + `|` + regexp.QuoteMeta(cause) + `.*no-seed`).MatchString(output) {
			return fmt.Errorf("%s does not say %q:\n%s", script, cause, output)
		}
	}
	return nil
}

func (n *namespace) awaitCause(cause string) {
	n.t.Helper()
	recipe.Eventually(n.t, 2*time.Minute, func() error { return n.namesCause(cause) })
}

// readyInAStoppedRollout returns how many pods are ready while a new one waits. A StatefulSet has
// stopped an old pod for it, and the DaemonSet has not.
func (n *namespace) readyInAStoppedRollout() int {
	if n.workload.name == daemonSet.name {
		return replicas
	}
	return replicas - 1
}

// stopped returns an error unless the old pods that the rollout has to keep are the only ready
// ones.
func (n *namespace) stopped(old []pod) error {
	ready := n.pods.ready()
	if len(ready) != n.readyInAStoppedRollout() || slices.ContainsFunc(ready, func(p pod) bool { return !p.in(old) }) {
		return fmt.Errorf("%s: the rollout has not stopped: the ready pods are %v, and were %v", n.name, ready, old)
	}
	return nil
}

// An old pod still has the right name, so it may find a new one and let it join. The rollout then
// stops at a later pod, at the latest at the last.
func TestRolloutStopsAtAWrongSeedName(t *testing.T) {
	const right, wrong = "--join=selkie:7946", "--join=selkei:7946"
	forEach(t, withoutVolumes, func(t *testing.T, n *namespace) {
		n.rollOut()
		n.writeEntry()
		n.guardEntry()

		n.Run(`sed -i s/` + right + `/` + wrong + `/ "$MANIFEST"`)
		n.Follow(apply)
		var waiting []pod
		var since time.Time
		recipe.Eventually(t, recipe.Patience, func() error {
			ready, unready := n.podsWithArgument(wrong)
			if len(ready) == replicas {
				t.Fatalf("the rollout has finished with %v", ready)
			}
			if len(unready) != 1 || !unready[0].in(waiting) || len(n.pods.ready()) != n.readyInAStoppedRollout() {
				waiting, since = unready, time.Now()
			}
			if time.Since(since) < standstill {
				return fmt.Errorf("the rollout has not stopped: the pods are %v", n.pods.all())
			}
			n.Run("POD=" + waiting[0].Metadata.Name)
			return n.namesCause("no such host")
		})

		n.Run(`sed -i s/` + wrong + `/` + right + `/ "$MANIFEST"`)
		n.Follow(apply)
		recipe.Eventually(t, recipe.Patience, func() error {
			ready, unready := n.podsWithArgument(wrong)
			for _, p := range unready {
				n.Run("POD=" + p.Metadata.Name)
				n.Follow(deletePod)
			}
			if len(ready)+len(unready) > 0 {
				return fmt.Errorf("%v and %v still have the wrong name", ready, unready)
			}
			return nil
		})
		n.finishRollout()
		n.wantEntry()
	})
}

// podsWithArgument returns the pods whose agent has an argument, except those that are terminating.
func (n *namespace) podsWithArgument(argument string) (ready, unready []pod) {
	for _, p := range n.pods.all() {
		switch {
		case p.terminating() || !slices.Contains(p.Spec.Containers[0].Args, argument):
		case p.ready():
			ready = append(ready, p)
		default:
			unready = append(unready, p)
		}
	}
	return ready, unready
}

// This test is not parallel, and handles all workloads itself, because they share one DNS server.
func TestRolloutStopsWhileDNSIsDown(t *testing.T) {
	var all []*namespace
	for _, w := range withoutVolumes {
		n := prepare(t, w)
		n.Follow(apply)
		all = append(all, n)
	}
	old := make(map[*namespace][]pod)
	for _, n := range all {
		n.finishRollout()
		n.writeEntry()
		old[n] = n.readyPods()
		n.guardEntry()
	}

	// A Service without endpoints rejects queries, and a NetworkPolicy drops them.
	var restore func()
	for _, outage := range []struct{ verdict, cause string }{{"reject", "the lookup failed"}, {"drop", "the lookup is not answered"}} {
		restore = blockDNS(t, outage.verdict)
		for _, n := range all {
			if outage.verdict == "reject" {
				n.Run(restart)
			} else {
				n.Follow(deletePod) // its successor has only ever seen this outage
			}
		}
		for _, n := range all {
			n.awaitNewPod(old[n])
		}
		recipe.Consistently(t, standstill, func() error {
			for _, n := range all {
				if err := n.stopped(old[n]); err != nil {
					return err
				}
			}
			return nil
		})
		for _, n := range all {
			n.awaitCause(outage.cause)
		}
	}

	restore()
	for _, n := range all {
		n.finishRollout()
		n.wantReplaced(old[n])
		n.wantEntry()
	}
}

// blockDNS applies a verdict of nftables to all queries, in place of an earlier one. CoreDNS runs
// in the network namespace of the tests.
func blockDNS(t *testing.T, verdict string) (restore func()) {
	t.Helper()
	const remove = "add table ip outage; delete table ip outage"
	shell := recipe.NewShell(t, t.TempDir())
	shell.Run(fmt.Sprintf(`nft '%s; add table ip outage
		add chain ip outage input { type filter hook input priority 0; }
		add rule ip outage input meta l4proto { udp, tcp } th dport 53 %s'`, remove, verdict))
	restore = func() { shell.Run("nft '" + remove + "'") }
	t.Cleanup(restore)
	return restore
}

// The firewall also makes the old agents unready, and the rollout of a DaemonSet replaces all
// unready pods at once. This test is not parallel, because the firewall applies to all namespaces.
func TestRolloutStopsAtAFirewallBetweenThePods(t *testing.T) {
	n := prepare(t, daemonSet)
	n.rollOut()
	n.writeEntry()
	old := n.readyPods()

	const onNodes = `for pid in "$SANDBOX"/node*/pid; do nsenter -t "$(cat "$pid")" -n nft '%s'; done`
	const remove = "add table inet firewall; delete table inet firewall"
	shell := recipe.NewShell(t, t.TempDir())
	shell.Run(fmt.Sprintf(onNodes, `add table inet firewall
		add chain inet firewall forward { type filter hook forward priority 0; }
		add rule inet firewall forward meta l4proto { udp, tcp } th dport 7946 ct state new drop`))
	open := func() { shell.Run(fmt.Sprintf(onNodes, remove)) }
	t.Cleanup(open)

	n.Run(restart)
	n.awaitNewPod(old)
	recipe.Consistently(t, 2*standstill, func() error { return n.stopped(old) })
	n.awaitCause("silent")

	open()
	n.finishRollout()
	n.wantReplaced(old)
	n.wantEntry()
}

// The Service lists an address that no node answers for, as it lists the pod of a dead node.
func TestFirstPodWaitsWhileAListedAddressIsSilent(t *testing.T) {
	const silent = "10.200.0.99"
	forEach(t, []workload{statefulSet}, func(t *testing.T, n *namespace) {
		n.Run(`kubectl create -f - <<<'{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
			"metadata": {"name": "dead-node", "labels": {"kubernetes.io/service-name": "selkie"}},
			"addressType": "IPv4", "ports": [{"name": "gossip-tcp", "port": 7946}],
			"endpoints": [{"addresses": ["` + silent + `"], "conditions": {"ready": true}}]}'`)
		n.Follow(apply)
		n.awaitNewPod(nil)
		const dnsCache = 30 * time.Second // until then, the pod may be waiting for its own address
		recipe.Consistently(t, dnsCache+standstill, func() error {
			if ready := n.pods.ready(); len(ready) > 0 {
				return fmt.Errorf("%v is ready", ready)
			}
			return nil
		})
		n.awaitCause(silent)
		n.Run("kubectl delete endpointslice dead-node")
		n.finishRollout()
	})
}
