package sim

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// describeFormat returns a line for each value that JSON has of a type. A struct is described once.
func describeFormat(path string, t reflect.Type, seen map[reflect.Type]string) (lines []string) {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return describeFormat(path, t.Elem(), seen)
	case t.Implements(reflect.TypeFor[json.Marshaler]()), t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		zero, _ := json.Marshal(reflect.Zero(t).Interface())
		return []string{fmt.Sprintf("%s like %s", path, zero)}
	case kind == reflect.Slice, kind == reflect.Array:
		return describeFormat(path+"[]", t.Elem(), seen)
	case kind != reflect.Struct:
		return []string{fmt.Sprint(path, " ", kind)}
	case seen[t] != "":
		return []string{path + " as " + seen[t]}
	}
	seen[t] = path
	for f := range t.Fields() {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); f.IsExported() && name != "-" {
			if name == "" && !f.Anonymous {
				name = f.Name
			}
			lines = append(lines, describeFormat(path+"."+name, f.Type, seen)...)
		}
	}
	return lines
}

// Programs save a Plan with encoding/json, so its fields, and those of the types in it, are a file
// format.
func TestChangeOfTheAPIDoesNotChangePlanFiles(t *testing.T) {
	const file = "testdata/plan-format.txt"
	got := strings.Join(describeFormat("Bug", reflect.TypeFor[Bug](), map[reflect.Type]string{}), "\n") + "\n"
	if got != readReleased(t, file) {
		t.Errorf("%s may only gain lines, for fields whose zero value changes no run. The format is now:\n%s", file, got)
	}
}
