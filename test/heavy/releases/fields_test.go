package releases

import (
	"cmp"
	"go/ast"
	"go/types"
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
)

// The source has fields that TestAnswersAreKept does not see: those of requests, of the output of
// commands, and of rare situations.
func TestJSONFieldsAreKept(t *testing.T) { guard(t, "fields", jsonStructs, lostFields) }

// structs has the JSON keys of the structs in one declaration.
type structs struct {
	tagged   names // These belong to structs with a JSON tag, which must keep them.
	untagged names // A struct that loses its last tag can still have all its keys.
}

// jsonStructs returns the keys of each struct. A struct inside a function or another type counts
// towards that.
func jsonStructs(t *testing.T, v *Version) map[string]structs {
	found := make(map[string]structs)
	hasTags := false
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
				if s := structsIn(node, p.TypesInfo); len(s.tagged)+len(s.untagged) > 0 {
					found[shortPath(name)] = s
					hasTags = hasTags || len(s.tagged) > 0
				}
				return false
			})
		}
	}
	assert.Equal(t, "some struct has a JSON tag", hasTags, true)
	return found
}

func structsIn(declaration ast.Node, info *types.Info) structs {
	found := structs{tagged: make(names), untagged: make(names)}
	for node := range ast.Preorder(declaration) {
		literal, ok := node.(*ast.StructType)
		if !ok {
			continue
		}
		s, ok := info.TypeOf(literal).(*types.Struct)
		switch {
		case !ok:
		case strings.Contains(s.String(), "json:"):
			maps.Copy(found.tagged, keysOf(s))
		default:
			maps.Copy(found.untagged, keysOf(s))
		}
	}
	return found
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

// lostFields compares each tagged struct of the release with the struct of the same name. One that
// is gone may have been renamed or moved: then a tagged struct that the release did not have must
// have all its keys.
func lostFields(old, current map[string]structs) (breaks []string) {
	renamed := func(keys names) bool {
		for name, candidate := range current {
			if len(old[name].tagged) == 0 && len(lost(keys, candidate.tagged)) == 0 {
				return true
			}
		}
		return false
	}
	for name, released := range old {
		kept := current[name].tagged
		if len(kept) == 0 {
			if renamed(released.tagged) {
				continue
			}
			kept = current[name].untagged
		}
		if gone := lost(released.tagged, kept); len(gone) > 0 {
			breaks = append(breaks, name+": "+strings.Join(gone, " "))
		}
	}
	return breaks
}

func TestStructsMayMoveButNotLoseKeys(t *testing.T) {
	one, both := structs{tagged: names{"a": true}}, structs{tagged: names{"a": true, "b": true}}
	old := map[string]structs{"x": both, "y": both, "plain": {untagged: both.tagged}}
	for _, test := range []struct {
		current map[string]structs
		want    string
	}{
		{map[string]structs{"x": both, "z": both}, ""},
		{map[string]structs{"x": both, "z": one}, "y: a b"},
		{map[string]structs{"x": both, "y": one, "z": both}, "y: b"},
		{map[string]structs{"x": both, "y": {untagged: both.tagged}}, ""},
		{map[string]structs{"x": both, "y": {untagged: one.tagged}}, "y: b"},
		{map[string]structs{"x": both, "y": {tagged: one.tagged, untagged: both.tagged}}, "y: b"},
		{map[string]structs{"x": both, "z": {untagged: both.tagged}}, "y: a b"},
	} {
		if got := strings.Join(lostFields(old, test.current), "\n"); got != test.want {
			t.Errorf("%v: got %q, want %q", test.current, got, test.want)
		}
	}
}
