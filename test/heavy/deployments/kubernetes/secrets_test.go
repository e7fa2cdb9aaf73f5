package kubernetes

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/test/heavy/deployments/internal/recipe"
)

// promptly limits the wait for a changed Secret. Without the annotation, the kubelet takes up to 90
// s.
const promptly = 30 * time.Second

func TestNewTokenTakesEffectWithoutARestart(t *testing.T) {
	forEach(t, workloads, func(t *testing.T, n *namespace) {
		n.rollOut()
		pods, old := n.readyPods(), n.secret("token")
		n.Follow(replaceToken)
		token := n.secret("token")
		sample(t, func(ctx context.Context) error { return acceptEither(ctx, pods, old, token) })
		n.Follow(annotatePods)

		commands := ""
		for _, p := range pods {
			commands += "kubectl exec " + p.Metadata.Name + " -- selkie members\n"
		}
		recipe.Eventually(t, promptly, func() error {
			n.Run(commands) // they work before, during and after the change
			return listEachOther(t.Context(), pods, token)
		})
		n.Run(commands)
		for _, p := range pods {
			if _, err := p.agent(old).Members(t.Context()); !hasStatus(err, http.StatusUnauthorized) {
				t.Errorf("%v answers the old token with %v", p, err)
			}
		}
	})
}

// acceptEither returns an error if a pod accepts neither the old nor the new token.
func acceptEither(ctx context.Context, pods []pod, old, token string) error {
	for _, p := range pods {
		_, err := p.agent(old).Self(ctx)
		if hasStatus(err, http.StatusUnauthorized) {
			_, err = p.agent(token).Self(ctx)
		}
		if err != nil {
			return fmt.Errorf("%v: %w", p, err)
		}
	}
	return nil
}

func TestNewKeyTakesEffectAndCutsNobodyOff(t *testing.T) {
	forEach(t, []workload{statefulSet, daemonSet}, func(t *testing.T, n *namespace) {
		n.rollOut()
		n.writeEntry()
		pods, token := n.readyPods(), n.secret("token")
		stop := sample(t, func(ctx context.Context) error { return listEachOther(ctx, pods, token) })

		n.Follow(prepareKeys)
		old, next := n.keyID("OLD"), n.keyID("NEW")
		// These are the conditions of the page's table, which has the commands.
		finished := []func(keys map[string]client.Key) bool{
			func(keys map[string]client.Key) bool {
				return keys[old].Held && keys[next].Held && len(keys[old].Missing)+len(keys[next].Missing) == 0
			},
			func(keys map[string]client.Key) bool { return keys[next].Primary && len(keys[old].Using) == 0 },
			func(keys map[string]client.Key) bool { return keys[next].Primary && !keys[old].Held },
		}
		steps := regexp.MustCompile("`(set_keys .*?)`").FindAllStringSubmatch(section("Key").Text(t), -1)
		if len(steps) != len(finished) {
			t.Fatalf("the page has the steps %q", steps)
		}
		for i, step := range steps {
			n.Run(step[1])
			n.Follow(annotatePods)
			recipe.Eventually(t, promptly, func() error {
				n.Follow(reloadKeys)
				return keysAre(t.Context(), pods, token, finished[i])
			})
		}
		stop()
		n.wantNewPodToJoin()
	})
}

// keyID returns the ID of the key in a variable of the shell.
func (n *namespace) keyID(variable string) string {
	n.t.Helper()
	key, err := selkie.ParseKey(n.Run(`printf %s "$` + variable + `"`))
	if err != nil {
		n.t.Fatal(err)
	}
	return key.ID().String()
}

// keysAre returns an error unless the keys of every pod, by ID, satisfy want.
func keysAre(ctx context.Context, pods []pod, token string, want func(map[string]client.Key) bool) error {
	for _, p := range pods {
		list, err := p.agent(token).Keys(ctx)
		if err != nil {
			return err
		}
		keys := make(map[string]client.Key)
		for _, key := range list.Keys {
			keys[key.ID] = key
		}
		if !want(keys) {
			return fmt.Errorf("%v has the keys %+v", p, list.Keys)
		}
	}
	return nil
}

func TestNewCertificateTakesEffectAndCutsNobodyOff(t *testing.T) {
	forEach(t, []workload{tlsSet}, func(t *testing.T, n *namespace) {
		n.rollOut()
		n.writeEntry()
		pods, token := n.readyPods(), n.secret("token")
		stop := sample(t, func(ctx context.Context) error { return listEachOther(ctx, pods, token) })

		// The first certificate is valid for 90 days.
		n.Run(`openssl req $newkey -subj /CN=a -keyout a.key |
			openssl x509 -req -days 180 -CA ca.pem -CAkey ca.key -extfile member.ext -out a.pem`)
		n.Follow(renewCertificate, annotatePods)
		recipe.Eventually(t, promptly, func() error {
			for _, p := range pods {
				self, err := p.agent(token).Self(t.Context())
				if err != nil {
					return err
				}
				if time.Until(self.CertificateExpiry) < 179*24*time.Hour {
					return fmt.Errorf("the certificate of %v expires at %v", p, self.CertificateExpiry)
				}
			}
			return nil
		})
		stop()
		n.wantNewPodToJoin()
	})
}

// wantNewPodToJoin replaces one pod. Its successor has only the present Secret, and must get the
// entry.
func (n *namespace) wantNewPodToJoin() {
	n.t.Helper()
	old := n.readyPods()
	n.Run("kubectl delete pod " + old[0].Metadata.Name)
	n.awaitNewPod(old)
	n.finishRollout()
	n.wantEntry()
}
