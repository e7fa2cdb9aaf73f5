package api

import (
	"bytes"
	"iter"
)

// These limits are checked before a body is decoded, because an element of three bytes takes many
// times that in memory.
const (
	maxFields = 256
	// maxElements limits a list or an object of strings. It is more than the number of tags that
	// fit into 64 KiB.
	maxElements = 32768
)

// elements returns the elements of a valid JSON list, or the members of a valid object, without
// copying them.
func elements(container []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		inner := bytes.TrimSpace(container[1 : len(container)-1])
		start, depth, inString := 0, 0, false
		for i := 0; i < len(inner); i++ {
			switch c := inner[i]; {
			case c == '\\':
				i++
			case c == '"':
				inString = !inString
			case inString:
				continue
			case c == '[' || c == '{':
				depth++
			case c == ']' || c == '}':
				depth--
			case c == ',' && depth == 0:
				if !yield(bytes.TrimSpace(inner[start:i])) {
					return
				}
				start = i + 1
			}
		}
		if len(inner) > 0 {
			yield(bytes.TrimSpace(inner[start:]))
		}
	}
}

func countElements(container []byte) (n int) {
	for range elements(container) {
		n++
	}
	return n
}
