package selkie

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// partsOfNode returns the types of the parts, in their order.
func partsOfNode() (parts []reflect.Type) {
	for field := range reflect.TypeFor[Node]().Fields() {
		if part := pointee(field.Type); part.Kind() == reflect.Struct && part != reflect.TypeFor[Topic]() {
			parts = append(parts, part)
		}
	}
	return parts
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// What has to go the other way is a function or an interface that the part is handed at the start.
func TestPartsCallOnlyThoseAboveThem(t *testing.T) {
	parts := partsOfNode()
	for i, part := range parts {
		for field := range part.Fields() {
			if called := pointee(field.Type); slices.Index(parts, called) >= i || called == reflect.TypeFor[Node]() {
				t.Errorf("%v must not call %v", part, called)
			}
		}
	}
}

func TestOnlyFourTypesHaveTheLoop(t *testing.T) {
	var holders []string
	for _, file := range sourceFiles(t) {
		for node := range ast.Preorder(file) {
			spec, ok := node.(*ast.TypeSpec)
			if !ok {
				continue
			}
			for inner := range ast.Preorder(spec.Type) {
				if star, ok := inner.(*ast.StarExpr); ok && spec.Name.Name != "loop" && isLoopOrCore(types.ExprString(star.X)) {
					holders = append(holders, spec.Name.Name)
				}
			}
		}
	}
	slices.Sort(holders)
	assert.Equal(t, "types with the loop or the core", holders, []string{"Node", "discovery", "publisher", "shared"})
}

func isLoopOrCore(name string) bool { return name == "loop" || strings.HasPrefix(name, "swim.Core[") }

func TestFilesOfPartsDoNotKnowTheNode(t *testing.T) {
	parts := partsOfNode()
	for name, file := range sourceFiles(t) {
		var isOfPart, knowsNode bool
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.FuncDecl:
				isOfPart = isOfPart || node.Recv != nil && slices.ContainsFunc(parts, func(part reflect.Type) bool {
					return types.ExprString(node.Recv.List[0].Type) == "*"+part.Name()
				})
			case *ast.Ident:
				knowsNode = knowsNode || node.Name == "Node"
			}
		}
		if isOfPart && knowsNode {
			t.Errorf("%s has methods of a part, and uses the Node", name)
		}
	}
}

// sourceFiles returns the files of the package by their names, without the tests.
func sourceFiles(t *testing.T) map[string]*ast.File {
	names, err := filepath.Glob("*.go")
	assert.Must(t, err)
	files := make(map[string]*ast.File)
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") {
			files[name], err = parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			assert.Must(t, err)
		}
	}
	return files
}
