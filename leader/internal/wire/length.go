package wire

import (
	"bytes"
	"fmt"
)

// A Length takes the place of a JSON array or object in a first pass over a message, and counts its
// elements without allocating memory for them. If a field is repeated, its elements add up.
type Length int

// UnmarshalJSON implements [encoding/json.Unmarshaler].
func (n *Length) UnmarshalJSON(data []byte) error {
	*n += lengthOf(data)
	return nil
}

// AtMost returns an error if there are more elements than a limit allows. What names the elements,
// in the plural.
func (n Length) AtMost(limit int, what string) error {
	if int(n) > limit {
		return fmt.Errorf("there are %d %s, but at most %d are allowed", n, what, limit)
	}
	return nil
}

// lengthOf returns the number of elements in a JSON array or object, and zero for other values. For
// invalid JSON the result has no meaning, but package json rejects such input before it decodes any
// of it.
func lengthOf(data []byte) Length {
	data = bytes.TrimSpace(data)
	if len(data) < 2 || (data[0] != '[' && data[0] != '{') {
		return 0
	}
	inner := bytes.TrimSpace(data[1 : len(data)-1])
	if len(inner) == 0 {
		return 0
	}
	n, depth, inString := Length(1), 0, false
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
			n++
		}
	}
	return n
}
