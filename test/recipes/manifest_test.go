package recipes

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/input"
)

// manifests returns the Kubernetes manifests of deploy/kubernetes by kind and name.
func manifests(t *testing.T) map[string]any {
	t.Helper()
	all := make(map[string]any)
	for _, file := range []string{"cluster", "statefulset", "statefulset-tls", "daemonset"} {
		text, err := os.ReadFile("../../deploy/kubernetes/" + file + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
			var one map[string]any
			if err := d.Decode(&one); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			kind := fmt.Sprint(one["kind"])
			if at(one, "metadata.name") == "selkie-local" {
				kind = "LocalService"
			}
			if file == "statefulset-tls" {
				kind = "TLSSet"
			}
			all[kind] = one
		}
	}
	return all
}

// at returns the value at a path such as "spec.ports.0.name", or nil.
func at(v any, path string) any {
	for step := range strings.SplitSeq(path, ".") {
		switch in := v.(type) {
		case map[string]any:
			v = in[step]
		case []any:
			if i, err := strconv.Atoi(step); err == nil && i < len(in) {
				v = in[i]
				continue
			}
			return nil
		default:
			return nil
		}
	}
	return v
}

const container = "StatefulSet.spec.template.spec.containers.0."

func TestManifestsFitTogether(t *testing.T) {
	all := manifests(t)
	const pod = "StatefulSet.spec.template.spec."
	for path, want := range map[string]any{
		"Service.spec.clusterIP":                "None",
		"Service.spec.publishNotReadyAddresses": true,
		"Service.spec.selector":                 at(all, "StatefulSet.spec.template.metadata.labels"),
		"StatefulSet.spec.selector.matchLabels": at(all, "StatefulSet.spec.template.metadata.labels"),
		"StatefulSet.spec.serviceName":          at(all, "Service.metadata.name"),
		"DaemonSet.spec.selector":               at(all, "StatefulSet.spec.selector"),
		"TLSSet.spec.template.metadata":         at(all, "StatefulSet.spec.template.metadata"),
		"LocalService.spec.selector":            at(all, "StatefulSet.spec.template.metadata.labels"),
		"LocalService.spec.ports.0.port":        at(all, container+"ports.2.containerPort"),
		pod + "volumes.0.secret.secretName":     "selkie",
		pod + "volumes.0.name":                  at(all, container+"volumeMounts.0.name"),
		container + "readinessProbe.httpGet":    map[string]any{"path": "/readyz", "port": at(all, container+"ports.2.name")},
		container + "livenessProbe.httpGet":     map[string]any{"path": "/livez", "port": at(all, container+"ports.2.name")},

		// Requirements of the security standard "restricted".
		pod + "securityContext.runAsNonRoot":                   true,
		pod + "securityContext.seccompProfile.type":            "RuntimeDefault",
		container + "securityContext.allowPrivilegeEscalation": false,
		container + "securityContext.capabilities.drop":        []any{"ALL"},
		container + "securityContext.capabilities.add":         nil,
		pod + "hostNetwork":                                    nil,
		"StatefulSet.metadata.namespace":                       nil,
		"Service.metadata.namespace":                           nil,
		container + "env.0.valueFrom.fieldRef.fieldPath":       "status.podIP",
		container + "ports.2.containerPort":                    7947,
		pod + "securityContext.fsGroup":                        at(all, pod+"securityContext.runAsGroup"),
	} {
		if got := at(all, path); !reflect.DeepEqual(got, want) {
			t.Errorf("%s is %v, want %v", path, got, want)
		}
	}
	for i, protocol := range []string{"UDP", "TCP"} {
		for path, port := range map[string]string{"Service.spec.ports.": "port", container + "ports.": "containerPort"} {
			if got := at(all, path+strconv.Itoa(i)); !reflect.DeepEqual(at(got, port), input.DefaultPort) || at(got, "protocol") != protocol {
				t.Errorf("%s%d is %v, want %s", path, i, got, protocol)
			}
		}
	}
	grace, _ := at(all, pod+"terminationGracePeriodSeconds").(int)
	if leave := api.DefaultLeaveTimeout; time.Duration(grace)*time.Second <= leave {
		t.Errorf("pods have %d s to leave, which may take %v", grace, leave)
	}
}

// A rollout of a DaemonSet replaces all unready pods at once, so a pod must stay ready once it has the maps.
func TestPodsOfTheDaemonSetDifferOnlyInStayingReadyAndTheirDisks(t *testing.T) {
	all := manifests(t)
	agent := at(all, "DaemonSet.spec.template.spec.containers.0").(map[string]any)
	probe, _ := agent["startupProbe"].(map[string]any)
	if threshold, _ := probe["failureThreshold"].(int); threshold < 100_000 || agent["readinessProbe"] != nil {
		t.Fatalf("the startup probe is %v, and the readiness probe %v", probe, agent["readinessProbe"])
	}
	delete(probe, "failureThreshold")
	delete(agent, "startupProbe")
	agent["readinessProbe"] = probe
	pod := at(all, "DaemonSet.spec.template.spec").(map[string]any)
	pod["volumes"] = slices.DeleteFunc(pod["volumes"].([]any), func(volume any) bool { return at(volume, "emptyDir") != nil })
	if got, want := at(all, "DaemonSet.spec.template"), at(all, "StatefulSet.spec.template"); !reflect.DeepEqual(got, want) {
		t.Errorf("the pods are %v, want %v", got, want)
	}
}

// On a single node, the old pod has the only copy of the maps.
func TestRolloutOfTheDaemonSetRunsANewPodBesideTheOldOne(t *testing.T) {
	set := at(manifests(t), "DaemonSet.spec")
	want := map[string]any{"maxSurge": 1, "maxUnavailable": 0}
	if got := at(set, "updateStrategy.rollingUpdate"); !reflect.DeepEqual(got, want) {
		t.Errorf("the rolling update is %v, want %v", got, want)
	}
	pod := at(set, "template.spec")
	exclusive := []any{at(pod, "hostNetwork")}
	for _, port := range at(pod, "containers.0.ports").([]any) {
		exclusive = append(exclusive, at(port, "hostPort"))
	}
	for _, volume := range at(pod, "volumes").([]any) {
		exclusive = append(exclusive, at(volume, "hostPath"))
	}
	for _, setting := range exclusive {
		if setting != nil {
			t.Errorf("two pods on one node cannot share %v", setting)
		}
	}
}

func TestEveryWorkloadHasAVolumeForItsDataDirectory(t *testing.T) {
	all := manifests(t)
	for kind, volume := range map[string]string{
		"StatefulSet": "volumeClaimTemplates.0.metadata.name",
		"TLSSet":      "volumeClaimTemplates.0.metadata.name",
		"DaemonSet":   "template.spec.volumes.1.name",
	} {
		agent := at(all, kind+".spec.template.spec.containers.0")
		var dir, mounted any
		for _, variable := range at(agent, "env").([]any) {
			if at(variable, "name") == "SELKIE_DATA_DIR" {
				dir = at(variable, "value")
			}
		}
		for _, mount := range at(agent, "volumeMounts").([]any) {
			if at(mount, "name") == at(all, kind+".spec."+volume) {
				mounted = at(mount, "mountPath")
			}
		}
		if dir == nil || dir != mounted {
			t.Errorf("%s has its data in %v, and its volume at %v", kind, dir, mounted)
		}
	}
}

func TestApplyingTheManifestsReplacesNoSecret(t *testing.T) {
	if secret, ok := manifests(t)["Secret"]; ok {
		t.Errorf("the manifests contain %v", secret)
	}
}

func TestEveryWorkloadBootstrapsStrictlyAndCanFollowItsSecrets(t *testing.T) {
	all := manifests(t)
	for _, kind := range []string{"StatefulSet", "TLSSet", "DaemonSet"} {
		agent := at(all, kind+".spec.template.spec.containers.0")
		if !slices.Contains(at(agent, "args").([]any), any("--strict-bootstrap")) {
			t.Errorf("%s has the arguments %v", kind, at(agent, "args"))
		}
		// Kubernetes updates neither of these in a running pod.
		for _, variable := range at(agent, "env").([]any) {
			if at(variable, "valueFrom.secretKeyRef") != nil {
				t.Errorf("%s has a Secret in the variable %v", kind, at(variable, "name"))
			}
		}
		for _, mount := range at(agent, "volumeMounts").([]any) {
			if at(mount, "subPath") != nil {
				t.Errorf("%s has a subPath in %v", kind, mount)
			}
		}
	}
}

// Compose reads "a:/path" as a path with a drive letter, and fails only when it starts a container.
func TestComposeFileHasNoVolumeNameOfOneLetter(t *testing.T) {
	text, err := os.ReadFile("../../deploy/compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Name    string
		Volumes map[string]any
	}
	if err := yaml.Unmarshal(text, &file); err != nil || len(file.Volumes) == 0 {
		t.Fatalf("the volumes are %v: %v", file.Volumes, err)
	}
	for name := range file.Volumes {
		if len(name) == 1 {
			t.Errorf("a volume is named %s", name)
		}
	}
	if file.Name != "" {
		t.Error("the file has a name, which Compose 1.29 refuses")
	}
}

func TestManifestsKeepServiceMeshesOffThePortOfMembers(t *testing.T) {
	all := manifests(t)
	if got := at(all, "Service.spec.ports.1.appProtocol"); got != "tcp" {
		t.Errorf("appProtocol is %v", got)
	}
	annotations, _ := at(all, "StatefulSet.spec.template.metadata.annotations").(map[string]any)
	for _, name := range []string{
		"traffic.sidecar.istio.io/excludeInboundPorts", "traffic.sidecar.istio.io/excludeOutboundPorts",
		"config.linkerd.io/skip-inbound-ports", "config.linkerd.io/skip-outbound-ports",
	} {
		if got := annotations[name]; got != strconv.Itoa(input.DefaultPort) {
			t.Errorf("%s is %#v", name, got)
		}
	}
}
