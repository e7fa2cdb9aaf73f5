package selkie_test

import (
	"bytes"
	"go/ast"
	"go/doc"
	"go/format"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/long"
)

// A shownExample is an example as pkg.go.dev shows it.
type shownExample struct {
	program []byte
	output  string
}

// shownExamples returns all examples of the package by the names of their functions.
func shownExamples(t *testing.T) map[string]shownExample {
	t.Helper()
	paths, err := filepath.Glob("*_test.go")
	assert.Must(t, err)
	fset, shown := token.NewFileSet(), make(map[string]shownExample)
	for _, path := range paths {
		file, err := parser.ParseFile(fset, path, nil, parser.ParseComments)
		assert.Must(t, err)
		for _, e := range doc.Examples(file) {
			if e.Play == nil {
				t.Fatalf("Example%s is no whole program: it must be in package selkie_test, and use nothing of another file", e.Name)
			}
			var program bytes.Buffer
			assert.Must(t, format.Node(&program, fset, e.Play))
			shown["Example"+e.Name] = shownExample{program.Bytes(), e.Output}
		}
	}
	if len(shown) == 0 {
		t.Fatal("found no examples")
	}
	return shown
}

// runGo returns the output of the go command. The test is skipped without that command.
func runGo(t *testing.T, args ...string) string {
	t.Helper()
	path, err := exec.LookPath("go")
	if err != nil {
		t.Skip(err)
	}
	var stderr strings.Builder
	c := exec.CommandContext(t.Context(), path, args...)
	c.Stderr = &stderr
	output, err := c.Output()
	if err != nil {
		t.Fatalf("go %q: %v\n%s", args, err, &stderr)
	}
	return string(output)
}

func TestEveryExampleCompilesWhenPasted(t *testing.T) {
	t.Parallel()
	long.Only(t)
	compiled := make(map[string]string) // files, by import path
	for line := range strings.Lines(runGo(t, "list", "-deps", "-export", "-f", "{{.ImportPath}} {{.Export}}", ".", "./transport/mem")) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		compiled[path] = file
	}
	fset := token.NewFileSet()
	checker := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		if strings.Contains(path, "/internal/") {
			t.Errorf("an example imports %s, which its reader cannot", path)
		}
		if compiled[path] == "" {
			compiled[path] = strings.TrimSpace(runGo(t, "list", "-export", "-f", "{{.Export}}", path))
		}
		return os.Open(compiled[path])
	})}
	for name, e := range shownExamples(t) {
		file, err := parser.ParseFile(fset, name+".go", e.program, 0)
		assert.Must(t, err)
		_, err = checker.Check("main", fset, []*ast.File{file}, nil)
		if err != nil {
			t.Errorf("%v\n%s", err, e.program)
		}
	}
}

func TestAnExampleRunsWhenPasted(t *testing.T) {
	t.Parallel()
	long.Only(t)
	e, path := shownExamples(t)["ExampleNode_WatchEndpoints"], filepath.Join(t.TempDir(), "main.go")
	assert.Must(t, os.WriteFile(path, e.program, 0o644))
	assert.Equal(t, "the output", runGo(t, "run", path), e.output)
}
