// Package schema checks the manifests against the types of the Kubernetes API. These are large, so
// the module is not in the workspace: run make deploy.
package schema

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

// decode refuses unknown fields, repeated fields and values of a wrong type.
func decode(manifest string) error {
	var head struct{ APIVersion, Kind string }
	text, err := yaml.YAMLToJSONStrict([]byte(manifest))
	if err := errors.Join(err, yaml.Unmarshal(text, &head)); err != nil {
		return err
	}
	object, ok := map[string]any{
		"v1 Service":          new(core.Service),
		"apps/v1 StatefulSet": new(apps.StatefulSet),
		"apps/v1 DaemonSet":   new(apps.DaemonSet),
	}[head.APIVersion+" "+head.Kind]
	if !ok {
		return fmt.Errorf("unknown kind %v", head)
	}
	strict, err := json.UnmarshalStrict(text, object)
	return errors.Join(append(strict, err)...)
}

func TestManifestsFitTheAPI(t *testing.T) {
	files, _ := filepath.Glob("../../../../deploy/kubernetes/*.yaml")
	patches, _ := filepath.Glob("../../../../deploy/kubernetes/patches/*.yaml")
	if len(files) == 0 || len(patches) == 0 {
		t.Fatalf("the manifests are %v, and the patches %v", files, patches)
	}
	for _, file := range append(files, patches...) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if yaml.Unmarshal(text, new([]any)) == nil {
			continue // a JSON patch has no type, so only the scenarios of test/heavy/deployments check it
		}
		for manifest := range strings.SplitSeq(string(text), "\n---\n") {
			if err := decode(manifest); err != nil {
				t.Errorf("%s: %v", file, err)
			}
		}
	}
	if decode("{apiVersion: v1, kind: Service, spec: {clusterIp: None}}") == nil {
		t.Error("a misspelt field was accepted")
	}
}
