package releases

import (
	"go/constant"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// published are the directories of the modules that .ci/release publishes.
var published = []string{".", "./cmd/selkie", "./leader", "./memberlist", "./prom", "./selkiegrpc"}

var (
	loading sync.Mutex
	loaded  = make(map[*Version][]*packages.Package)
)

// source returns the type-checked packages of the published modules, without the examples.
func source(t *testing.T, v *Version) []*packages.Package {
	dir := v.Dir(t)
	loading.Lock()
	defer loading.Unlock()
	if all, ok := loaded[v]; ok {
		return all
	}
	workspace, err := os.ReadFile(filepath.Join(dir, "go.work"))
	assert.Must(t, err)
	var patterns []string
	var all []*packages.Package
	for _, m := range published {
		switch {
		case !exists(filepath.Join(dir, m, "go.mod")):
		case slices.Contains(strings.Fields(string(workspace)), m):
			patterns = append(patterns, m+"/...")
		default:
			all = append(all, loadPackages(t, v, filepath.Join(dir, m), "GOWORK=off", "./...")...)
		}
	}
	all = append(all, loadPackages(t, v, dir, "GOWORK=auto", patterns...)...)
	loaded[v] = slices.DeleteFunc(all, func(p *packages.Package) bool {
		return strings.HasPrefix(p.PkgPath, module+"/examples/")
	})
	return loaded[v]
}

func loadPackages(t *testing.T, v *Version, dir, workspace string, patterns ...string) []*packages.Package {
	config := packages.Config{
		Mode: packages.LoadAllSyntax, Dir: dir, Env: append(environment(), workspace), BuildFlags: v.buildFlags(), ParseFile: ParserFor(dir),
	}
	all, err := packages.Load(&config, patterns...)
	assert.Must(t, err)
	for _, p := range all {
		if len(p.Errors) > 0 {
			t.Fatalf("cannot load the package %s of %s: %v", p.PkgPath, v.Name, p.Errors)
		}
	}
	return all
}

// shortPath returns an import path without the name of the root module.
func shortPath(text string) string {
	return strings.NewReplacer(module+"/", "", module, "selkie").Replace(text)
}

func TestGoAPIIsKept(t *testing.T) { guard(t, "api", importable, incompatible) }

func importable(t *testing.T, v *Version) map[string]*types.Package {
	found := make(map[string]*types.Package)
	for _, p := range source(t, v) {
		if p.Name != "main" && !strings.Contains(p.PkgPath+"/", "/internal/") {
			found[shortPath(p.PkgPath)] = p.Types
		}
	}
	return found
}

func incompatible(old, current map[string]*types.Package) (breaks []string) {
	for path, p := range old {
		if current[path] == nil {
			breaks = append(breaks, path+": removed")
			continue
		}
		for _, change := range apidiff.Changes(p, current[path]).Changes {
			if !change.Compatible {
				breaks = append(breaks, path+": "+shortPath(change.Message))
			}
		}
	}
	return breaks
}

func TestRoutesAreKept(t *testing.T) { guard(t, "routes", routes, lost) }

var routePattern = regexp.MustCompile(`^(GET|HEAD|POST|PUT|PATCH|DELETE) /\S*$`)

// routes returns the patterns for http.ServeMux in the source. TestAnswersAreKept checks that they
// are served.
func routes(t *testing.T, v *Version) names {
	found := make(names)
	for _, p := range source(t, v) {
		for _, expression := range p.TypesInfo.Types {
			if c := expression.Value; c != nil && c.Kind() == constant.String && routePattern.MatchString(constant.StringVal(c)) {
				found[constant.StringVal(c)] = true
			}
		}
	}
	return found
}

func TestEventKindsAreKept(t *testing.T) { guard(t, "events", eventKinds, lost) }

// eventKinds returns the kinds of the library. TestAnswersAreKept has those that the agent adds.
func eventKinds(t *testing.T, v *Version) names {
	program, err := filepath.Abs("testdata/kinds/main.go")
	assert.Must(t, err)
	v.prepare(t)
	out, err := v.runGo("run", program)
	assert.Must(t, err)
	found := make(names)
	for kind := range strings.FieldsSeq(out) {
		found[kind] = true
	}
	return found
}
