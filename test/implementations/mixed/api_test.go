package mixed

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	theirs "github.com/hashicorp/memberlist"
	"github.com/selkie-go/selkie/internal/dev/long"
	ours "github.com/selkie-go/selkie/memberlist"
)

// ofTheFork are the names that Grafana's fork adds, as apiOf writes them.
var ofTheFork = []string{
	"Config CompressionAlgorithm", "Config NodeSelection", "Config PushPullNodes",
	"CompressionAlgorithm CompressionAlgorithm",
	"CompressionAlgorithmLZW CompressionAlgorithmLZW", "CompressionAlgorithmSnappy CompressionAlgorithmSnappy",
	"NodeSelectionDelegate NodeSelectionDelegate", "NodeSelectionDelegate SelectNodes",
	"NodeState NodeState", "NodeState Node", "NodeState Incarnation", "NodeState State", "NodeState StateChange",
	"NodeState DeadOrLeft", "NodeState Address", "NodeState FullAddress", "NodeState String",
}

// ofOurOwn are the names that only selkie has.
var ofOurOwn = []string{"Config DisableHealing"}

func TestNamesAndSignaturesAreThoseOfTheOriginal(t *testing.T) {
	long.Only(t)
	got, want := apiOf(t, "github.com/selkie-go/selkie/memberlist"), apiOf(t, "github.com/hashicorp/memberlist")
	for name, signature := range want {
		if got[name] != signature {
			t.Errorf("%s is %q, and should be %q", name, got[name], signature)
		}
	}
	for _, name := range slices.Concat(ofTheFork, ofOurOwn) {
		if got[name] == "" {
			t.Errorf("%s is missing", name)
		}
		delete(got, name)
	}
	if len(got) != len(want) || len(want) < 200 {
		t.Errorf("%d names, the original has %d", len(got), len(want))
	}
}

func TestPresetsAreThoseOfTheOriginal(t *testing.T) {
	got := fmt.Sprintf("%+v", []any{*ours.DefaultLANConfig(), *ours.DefaultWANConfig(), *ours.DefaultLocalConfig()})
	got = strings.NewReplacer(" PushPullNodes:1 ", " ", " CompressionAlgorithm:lzw ", " ", " NodeSelection:<nil> ", " ").Replace(got) // the fork's
	got = strings.ReplaceAll(got, " DisableHealing:false ", " ")
	if want := fmt.Sprintf("%+v", []any{*theirs.DefaultLANConfig(), *theirs.DefaultWANConfig(), *theirs.DefaultLocalConfig()}); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// apiOf returns the exported names of a compiled package, with fields and methods, and their types.
func apiOf(t *testing.T, path string) map[string]string {
	pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		file, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path).Output()
		if err != nil {
			return nil, err
		}
		return os.Open(strings.TrimSpace(string(file)))
	}).Import(path)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, name := range pkg.Scope().Names() {
		object := pkg.Scope().Lookup(name)
		for _, part := range partsOf(object) {
			if object.Exported() && part.Exported() {
				all[name+" "+part.Name()] = strings.ReplaceAll(describe(part), path, "")
			}
		}
	}
	return all
}

func partsOf(object types.Object) []types.Object {
	parts := []types.Object{object}
	if s, ok := object.Type().Underlying().(*types.Struct); ok {
		for field := range s.Fields() {
			parts = append(parts, field)
		}
	}
	for _, receiver := range []types.Type{object.Type(), types.NewPointer(object.Type())} {
		for method := range types.NewMethodSet(receiver).Methods() {
			parts = append(parts, method.Obj())
		}
	}
	return parts
}

func describe(object types.Object) (text string) {
	switch o := object.(type) {
	case *types.Const:
		return fmt.Sprint(o.Type(), o.Val())
	case *types.Func:
		for _, list := range []*types.Tuple{o.Signature().Params(), o.Signature().Results()} {
			for v := range list.Variables() {
				text += v.Type().String() + ","
			}
			text += ";"
		}
		return text
	}
	if list, ok := object.Type().(*types.Slice); ok { // a build tag chooses the labels of metrics, by an alias
		return types.NewSlice(types.Unalias(list.Elem())).String()
	}
	return object.Type().String()
}
