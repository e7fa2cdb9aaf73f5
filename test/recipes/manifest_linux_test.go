package recipes

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/dev/assert"
)

// A pod runs the template of a set of the manifests.
type pod struct {
	*machine
	all     map[string]any
	spec    any
	secrets map[string]map[string]string // the items of each Secret and ConfigMap; all pods share the map
}

// newPods returns the pods of a set, which have not started. The Secret selkie exists.
func newPods(t *testing.T, kind, subnet string) (pods []pod, machines []*machine) {
	t.Helper()
	all := manifests(t)
	secrets := map[string]map[string]string{"selkie": {"key": selkie.NewKey().Reveal(), "token": "secret"}}
	var hosts []string
	for i := range at(all, "StatefulSet.spec.replicas").(int) {
		hosts = append(hosts, fmt.Sprintf("%v-%d %s%d", at(all, kind+".metadata.name"), i, subnet, 1+i))
	}
	machines = newMachines(t, hosts...)
	for _, m := range machines {
		pods = append(pods, pod{m, all, at(all, kind+".spec.template.spec"), secrets})
	}
	return pods, machines
}

func (p pod) list(path string) []any {
	list, _ := at(p.spec, path).([]any)
	return list
}

// mountSecrets writes the files of the pod's volumes: a Secret or a projection of several, and
// perhaps a ConfigMap.
func (p pod) mountSecrets() {
	p.t.Helper()
	if volume := at(p.spec, "volumes.0.secret"); volume != nil {
		p.mountSecret(0, at(volume, "secretName").(string), at(volume, "items").([]any), at(volume, "defaultMode").(int))
	}
	for _, source := range p.list("volumes.0.projected.sources") {
		p.mountSecret(0, at(source, "secret.name").(string), at(source, "secret.items").([]any), at(p.spec, "volumes.0.projected.defaultMode").(int))
	}
	if volume := at(p.spec, "volumes.1.configMap"); volume != nil {
		p.mountSecret(1, at(volume, "name").(string), at(volume, "items").([]any), 0o644)
	}
}

// mountData gives the pod an empty volume named data, to which its group may write.
func (p pod) mountData() {
	p.t.Helper()
	for _, mount := range p.list("containers.0.volumeMounts") {
		if at(mount, "name") != "data" {
			continue
		}
		dir := p.outside(at(mount, "mountPath").(string))
		assert.Must(p.t, os.MkdirAll(dir, 0o755))
		assert.Must(p.t, os.Chown(dir, 0, at(p.spec, "securityContext.fsGroup").(int)))
		assert.Must(p.t, os.Chmod(dir, 0o775|os.ModeSetgid))
	}
}

func (p pod) mountSecret(volume int, name string, items []any, mode int) {
	p.t.Helper()
	for _, item := range items {
		content, ok := p.secrets[name][at(item, "key").(string)]
		if !ok {
			p.t.Fatalf("the Secret %s has no %v", name, at(item, "key"))
		}
		file := path.Join(at(p.list("containers.0.volumeMounts")[volume], "mountPath").(string), at(item, "path").(string))
		p.write(file, content, os.FileMode(mode))
		assert.Must(p.t, os.Chown(p.outside(file), 0, at(p.spec, "securityContext.fsGroup").(int)))
	}
}

// start does what the kubelet does. The headless service has the addresses of the published pods.
func (p pod) start(published []*machine) *daemon {
	p.t.Helper()
	entrypoint, _ := p.pullImage()
	p.user.Uid, p.user.Gid = uint32(at(p.spec, "securityContext.runAsUser").(int)), uint32(at(p.spec, "securityContext.runAsGroup").(int))
	assert.Must(p.t, os.RemoveAll(p.outside("/run"))) // the root is read-only, and these are no volumes
	assert.Must(p.t, os.RemoveAll(p.outside("/var")))
	p.resolve(published, at(p.all, "Service.metadata.name").(string))
	p.mountSecrets()
	p.mountData()
	var references []string
	for _, v := range p.list("containers.0.env") {
		name, value := at(v, "name").(string), p.valueOf(v)
		p.env, references = append(p.env, name+"="+value), append(references, "$("+name+")", value)
	}
	args := slices.Clone(entrypoint)
	for _, arg := range p.list("containers.0.args") {
		args = append(args, strings.NewReplacer(references...).Replace(arg.(string)))
	}
	return p.boot(args...)
}

func (p pod) valueOf(variable any) string {
	switch at(variable, "valueFrom.fieldRef.fieldPath") {
	case "status.podIP":
		return p.ip.String()
	case "metadata.name":
		return p.name
	}
	return at(variable, "value").(string)
}

// passes waits until a probe succeeds.
func (p pod) passes(probe string) {
	p.t.Helper()
	get, ports := at(p.spec, "containers.0."+probe+".httpGet"), p.list("containers.0.ports")
	port := ports[slices.IndexFunc(ports, func(port any) bool { return at(port, "name") == at(get, "port") })]
	url := fmt.Sprint("http://", net.JoinHostPort(p.ip.String(), fmt.Sprint(at(port, "containerPort"))), at(get, "path"))
	kubelet := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(_ context.Context, network, addr string) (conn net.Conn, err error) {
			p.network.Do(func() { conn, err = net.Dial(network, addr) })
			return conn, err
		},
	}}
	eventually(p.t, func() error {
		answer, err := kubelet.Get(url)
		if err != nil {
			return err
		}
		if answer.Body.Close(); answer.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", url, answer.Status)
		}
		return nil
	})
}

func TestPodsGetReadyOneAfterAnother(t *testing.T) {
	t.Parallel()
	for family, subnet := range map[string]string{"IPv4": "10.7.0.", "IPv6": "fd00::"} {
		t.Run(family, func(t *testing.T) {
			pods, machines := newPods(t, "StatefulSet", subnet)
			for i, p := range pods {
				p.start(machines[:i+1]).serves()
				p.passes("readinessProbe")
				p.passes("livenessProbe")
			}
			wantOneCluster(t, machines)
		})
	}
}

func TestPodsOfTheDaemonSetStartTogether(t *testing.T) {
	t.Parallel()
	pods, machines := newPods(t, "DaemonSet", "10.7.0.")
	var agents []*daemon
	for _, p := range pods {
		agents = append(agents, p.start(machines))
	}
	for i, p := range pods {
		agents[i].serves()
		p.passes("startupProbe")
	}
	wantOneCluster(t, machines)
	for _, agent := range agents {
		agent.Stop()
	}
}

func TestPodsWithATLSSecretNeedNoUDP(t *testing.T) {
	t.Parallel()
	pods, machines := newPods(t, "TLSSet", "10.7.0.")
	dir, page := makeCertificatesOfThePage(t), shipped(t, "docs/agent/kubernetes.md")
	file := func(key string) string {
		return mustRead(t, path.Join(dir, part(t, page, `--from-file=`+key+`=(\S+)`)))
	}
	pods[0].secrets[part(t, page, `^kubectl create secret generic (\S+) --from-file=tls`)] = map[string]string{"tls.crt": file("tls.crt"), "tls.key": file("tls.key")}
	pods[0].secrets[part(t, page, `^kubectl create configmap (\S+)`)] = map[string]string{"ca.crt": file("ca.crt")}
	for i, p := range pods {
		p.network.Filter(t, "ip", "input", noUDP)
		p.start(machines[:i+1]).serves()
		p.passes("readinessProbe")
	}
	wantOneCluster(t, machines)
}
