package releases

import (
	"cmp"
	"go/ast"
	"go/types"
	"maps"
	"reflect"
	"strings"
	"testing"
)

// The source has fields that TestAnswersAreKept does not see: those of requests, of the output of
// commands, and of rare situations.
func TestJSONFieldsAreKept(t *testing.T) { guard(t, "fields", jsonStructs, lostFields) }

// jsonStructs returns the keys of each struct that has a JSON tag. A struct inside a function or
// another type counts towards that.
func jsonStructs(t *testing.T, v *Version) map[string]names {
	found := make(map[string]names)
	for _, p := range source(t, v) {
		for _, file := range p.Syntax {
			ast.Inspect(file, func(node ast.Node) bool {
				var name string
				switch node := node.(type) {
				case *ast.FuncDecl:
					name = p.TypesInfo.Defs[node.Name].(*types.Func).FullName()
				case *ast.TypeSpec:
					name = p.PkgPath + "." + node.Name.Name
				default:
					return true
				}
				if keys := keysIn(node, p.TypesInfo); len(keys) > 0 {
					found[shortPath(name)] = keys
				}
				return false
			})
		}
	}
	return found
}

func keysIn(declaration ast.Node, info *types.Info) names {
	keys := make(names)
	for node := range ast.Preorder(declaration) {
		if literal, ok := node.(*ast.StructType); ok {
			if s, ok := info.TypeOf(literal).(*types.Struct); ok && strings.Contains(s.String(), "json:") {
				maps.Copy(keys, keysOf(s))
			}
		}
	}
	return keys
}

// keysOf returns the keys of a struct, with those of embedded structs.
func keysOf(s *types.Struct) names {
	keys := make(names)
	for i := range s.NumFields() {
		field := s.Field(i)
		key, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		typ := field.Type()
		if pointer, ok := typ.(*types.Pointer); ok {
			typ = pointer.Elem()
		}
		if inner, ok := typ.Underlying().(*types.Struct); ok && field.Embedded() && key == "" {
			maps.Copy(keys, keysOf(inner))
		} else if field.Exported() && key != "-" {
			keys[cmp.Or(key, field.Name())] = true
		}
	}
	return keys
}

// lostFields compares structs of the same name. One that is gone may have been renamed or moved:
// then a struct that the release did not have must have all its keys.
func lostFields(old, current map[string]names) (breaks []string) {
	renamed := func(keys names) bool {
		for name, candidate := range current {
			if old[name] == nil && len(lost(keys, candidate)) == 0 {
				return true
			}
		}
		return false
	}
	for name, keys := range old {
		if current[name] == nil && renamed(keys) {
			continue
		}
		if gone := lost(keys, current[name]); len(gone) > 0 {
			breaks = append(breaks, name+": "+strings.Join(gone, " "))
		}
	}
	return breaks
}

func TestStructsMayMoveButNotLoseKeys(t *testing.T) {
	one, both := names{"a": true}, names{"a": true, "b": true}
	old := map[string]names{"x": both, "y": both}
	for _, test := range []struct {
		current map[string]names
		want    string
	}{
		{map[string]names{"x": both, "z": both}, ""},
		{map[string]names{"x": both, "z": one}, "y: a b"},
		{map[string]names{"x": both, "y": one, "z": both}, "y: b"},
	} {
		if got := strings.Join(lostFields(old, test.current), "\n"); got != test.want {
			t.Errorf("%v: got %q, want %q", test.current, got, test.want)
		}
	}
}
