package codec

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// A field is a field of a struct with the content of its json tag.
type field struct {
	reflect.StructField
	jsonName  string
	isRenamed bool
	options   []string
}

func readField(f reflect.StructField) field {
	words := strings.Split(f.Tag.Get("json"), ",")
	return field{StructField: f, jsonName: cmp.Or(words[0], f.Name), isRenamed: words[0] != "", options: words[1:]}
}

// isLeftOut reports whether the author wants a field not to travel, or nothing can be lost with it.
func isLeftOut(f reflect.StructField) bool {
	return f.Tag.Get("json") == "-" || f.Name == "_" || (!f.IsExported() && f.Type.Size() == 0)
}

// target returns the type of the field, or what that points to.
func (f field) target() reflect.Type {
	if f.Type.Kind() == reflect.Pointer && f.Type.Name() == "" {
		return f.Type.Elem()
	}
	return f.Type
}

// isFlattened reports whether the field is a struct whose fields join those around it.
func (f field) isFlattened() bool {
	isEmbedded := (f.Anonymous && !f.isRenamed) || slices.Contains(f.options, "embed")
	return isEmbedded && f.target().Kind() == reflect.Struct
}

// isReachable reports whether package json can set the field, or the fields within it.
func (f field) isReachable() bool {
	return f.IsExported() || (f.Anonymous && !f.isRenamed && f.Type.Kind() == reflect.Struct)
}

// checkOptions refuses the options whose faults package json would find only in a value.
func (f field) checkOptions(path string) error {
	switch {
	case slices.Contains(f.options, "embed"):
		return fmt.Errorf("%s has the json option embed, so its keys could be taken for other fields: remove the option", path)
	case slices.Contains(f.options, "string") && !isScalar(f.target()):
		return fmt.Errorf("%s has the json option string, which does not apply to %v: remove the option", path, f.Type)
	}
	return nil
}
