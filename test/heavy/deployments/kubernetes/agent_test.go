package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
)

const adminPort = 7947

// podNetwork keeps no connections, because addresses pass from one pod to another.
var podNetwork = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func (p pod) url() string { return "http://" + netip.AddrPortFrom(p.Status.PodIP, adminPort).String() }

// agent returns a client for the API of the pod.
func (p pod) agent(token string) *client.Client {
	c, err := client.New(p.url(), client.Options{Token: token, HTTPClient: podNetwork})
	if err != nil {
		panic(err) // the URL is valid
	}
	return c
}

// passesReadinessProbe asks the agent itself, which knows earlier than Kubernetes.
func (p pod) passesReadinessProbe() bool {
	answer, err := podNetwork.Get(p.url() + "/readyz")
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

// hasStatus reports whether an agent has refused a request with this HTTP status.
func hasStatus(err error, status int) bool {
	refusal, ok := errors.AsType[*client.Error](err)
	return ok && refusal.Status == status
}

// listEachOther returns an error unless every pod lists all pods as members that are not gone.
func listEachOther(ctx context.Context, pods []pod, token string) error {
	for _, p := range pods {
		members, err := p.agent(token).Members(ctx)
		if err != nil {
			return fmt.Errorf("%v: %w", p, err)
		}
		for _, other := range pods {
			if !slices.ContainsFunc(members, func(m selkie.Member) bool { return m.Addr().Addr() == other.Status.PodIP && !m.Gone() }) {
				return fmt.Errorf("%v does not list %v, but %v", p, other, members)
			}
		}
	}
	return nil
}
