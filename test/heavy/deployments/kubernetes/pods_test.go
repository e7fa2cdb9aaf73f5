package kubernetes

import (
	"encoding/json"
	"maps"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
)

// A pod has the fields of a Kubernetes pod that the scenarios need.
type pod struct {
	Metadata struct {
		Name, UID         string
		DeletionTimestamp *string
	}
	Spec struct {
		Containers []struct{ Args []string }
	}
	Status struct {
		PodIP      netip.Addr
		Conditions []condition
	}
}

type condition struct{ Type, Status string }

func (p pod) String() string { return p.Metadata.Name + " at " + p.Status.PodIP.String() }

func (p pod) terminating() bool { return p.Metadata.DeletionTimestamp != nil }

func (p pod) ready() bool {
	return !p.terminating() && slices.Contains(p.Status.Conditions, condition{"Ready", "True"})
}

func (p pod) in(pods []pod) bool {
	return slices.ContainsFunc(pods, func(other pod) bool { return other.Metadata.UID == p.Metadata.UID })
}

// A podWatch follows the pods of a namespace, so that they can be read many times a second.
type podWatch struct {
	mu    sync.Mutex
	byUID map[string]pod
}

// watchPods starts a watch that ends with the test.
func watchPods(t *testing.T, namespace string) *podWatch {
	t.Helper()
	kubectl := exec.CommandContext(t.Context(), "kubectl", "get", "pods", "--namespace", namespace, "--watch", "--output-watch-events", "-o", "json")
	output, err := kubectl.StdoutPipe()
	if err == nil {
		err = kubectl.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	w := &podWatch{byUID: make(map[string]pod)}
	var reader sync.WaitGroup
	reader.Go(func() {
		if err := w.read(json.NewDecoder(output)); t.Context().Err() == nil {
			t.Errorf("the watch of the pods has ended: %v", err)
		}
		kubectl.Wait()
	})
	t.Cleanup(reader.Wait)
	return w
}

func (w *podWatch) read(events *json.Decoder) error {
	for {
		var event struct {
			Type   string
			Object pod
		}
		if err := events.Decode(&event); err != nil {
			return err
		}
		w.mu.Lock()
		if uid := event.Object.Metadata.UID; event.Type == "DELETED" {
			delete(w.byUID, uid)
		} else {
			w.byUID[uid] = event.Object
		}
		w.mu.Unlock()
	}
}

// all returns the pods, sorted by name.
func (w *podWatch) all() []pod {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.SortedFunc(maps.Values(w.byUID), func(a, b pod) int { return strings.Compare(a.Metadata.Name, b.Metadata.Name) })
}

func (w *podWatch) ready() []pod {
	return slices.DeleteFunc(w.all(), func(p pod) bool { return !p.ready() })
}
