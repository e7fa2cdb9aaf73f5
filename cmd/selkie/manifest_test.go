package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie/cmd/selkie/internal/agent"
	"go.yaml.in/yaml/v3"
)

// manifests returns the Kubernetes manifests of deploy/kubernetes by kind and name.
func manifests(t *testing.T) map[string]any {
	t.Helper()
	all := make(map[string]any)
	for _, file := range []string{"cluster", "statefulset", "daemonset"} {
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
		"DaemonSet.spec.template":               at(all, "StatefulSet.spec.template"),
		"DaemonSet.spec.selector":               at(all, "StatefulSet.spec.selector"),
		"LocalService.spec.selector":            at(all, "StatefulSet.spec.template.metadata.labels"),
		"LocalService.spec.ports.0.port":        at(all, container+"ports.2.containerPort"),
		pod + "volumes.0.secret.secretName":     at(all, "Secret.metadata.name"),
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
		"Secret.metadata.namespace":                            nil,
		pod + "volumes.0.secret.items.0.key":                   "key",
		container + "env.3.valueFrom.secretKeyRef":             map[string]any{"name": at(all, "Secret.metadata.name"), "key": "token"},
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
			if got := at(all, path+strconv.Itoa(i)); !reflect.DeepEqual(at(got, port), agent.DefaultPort) || at(got, "protocol") != protocol {
				t.Errorf("%s%d is %v, want %s", path, i, got, protocol)
			}
		}
	}
	secrets, _ := at(all, "Secret.stringData").(map[string]any)
	if _, ok := secrets["key"]; !ok || len(secrets) != 2 {
		t.Errorf("secrets %v", secrets)
	}
	grace, _ := at(all, pod+"terminationGracePeriodSeconds").(int)
	if leave := agent.DefaultLeaveTimeout; time.Duration(grace)*time.Second <= leave {
		t.Errorf("pods have %d s to leave, which may take %v", grace, leave)
	}
}

// TestPodsGetReadyOneAfterAnother runs the stateful set, with its arguments,
// its variables and its probe.
func TestPodsGetReadyOneAfterAnother(t *testing.T) {
	skipUnlessReal(t)
	if out, err := exec.Command("unshare", "-nmpf", "--mount-proc", "sh", "-c", "ip link add hub type bridge && command -v curl nsenter").CombinedOutput(); err != nil {
		t.Skipf("no network namespaces: %v: %s", err, out)
	}
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	script, err := filepath.Abs("testdata/pods.sh")
	if err != nil {
		t.Fatal(err)
	}
	all := manifests(t)
	for family, pods := range map[string][]string{
		"IPv4": {"10.7.0.1", "10.7.0.2", "10.7.0.3"},
		"IPv6": {"fd00::1", "fd00::2", "fd00::3"},
	} {
		t.Run(family, func(t *testing.T) {
			dir := t.TempDir()
			// A test binary is selkie if that is its name.
			selkie := filepath.Join(dir, "selkie")
			if err := os.Symlink(program, selkie); err != nil {
				t.Fatal(err)
			}
			if out, err := exec.Command(selkie, "keygen", filepath.Join(dir, "key")).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			probe := fmt.Sprintf(":%v%v", at(all, container+"ports.2.containerPort"), at(all, container+"readinessProbe.httpGet.path"))
			args := append([]string{"-nmpf", "--mount-proc", "--kill-child", "sh", script, selkie, probe}, pods...)
			args = append(args, "--")
			list, _ := at(all, container+"args").([]any)
			for _, arg := range list {
				args = append(args, strings.Replace(fmt.Sprint(arg), fmt.Sprint(at(all, container+"volumeMounts.0.mountPath")), dir, 1))
			}
			cmd := exec.CommandContext(t.Context(), "unshare", args...)
			cmd.Dir = dir
			cmd.Env = append(os.Environ(), "SELKIE_ADMIN_TOKEN=secret", fmt.Sprintf("%v=%v", at(all, container+"env.2.name"), at(all, container+"env.2.value")))
			cmd.WaitDelay = time.Second
			out, err := cmd.CombinedOutput()
			if err != nil || !strings.Contains(string(out), "3 alive") {
				t.Errorf("%v:\n%s", err, out)
			}
		})
	}
}
