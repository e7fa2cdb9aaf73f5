package durable

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
)

// A sealed file has three parts, each with a newline after it:
//
//	selkie state 1
//	the content
//	sha256 and the hash of everything before this line, in 64 hexadecimal digits
//
// All later versions must keep the last line, so that a file of another version is not taken for a
// damaged one. The hash protects against accidents only.
const header = "selkie state 1\n"

const (
	sumName = "sha256 "
	sumLine = len(sumName) + 2*sha256.Size + 1
)

// ErrDamaged means that a file is not as [Seal] returned it.
var ErrDamaged = errors.New("damaged file")

// ErrVersion means that another version of this program wrote the file.
var ErrVersion = errors.New("file of another version")

// Seal returns the file for a content.
func Seal(content []byte) []byte {
	b := make([]byte, 0, len(header)+len(content)+1+sumLine)
	b = append(b, header...)
	b = append(b, content...)
	b = append(b, '\n')
	return appendSum(b, b)
}

// appendSum appends the last line of a file to b. body is everything before it.
func appendSum(b, body []byte) []byte {
	sum := sha256.Sum256(body)
	b = append(b, sumName...)
	b = hex.AppendEncode(b, sum[:])
	return append(b, '\n')
}

// Open returns the content of a sealed file, which is part of file. The error is [ErrDamaged] or wraps
// [ErrVersion].
func Open(file []byte) ([]byte, error) {
	at := len(file) - sumLine
	if at < 0 || !bytes.Equal(file[at:], appendSum(nil, file[:at])) {
		return nil, ErrDamaged
	}
	content, begins := bytes.CutPrefix(file[:at], []byte(header))
	content, ends := bytes.CutSuffix(content, []byte("\n"))
	if !begins || !ends {
		first, _, _ := bytes.Cut(file, []byte("\n"))
		return nil, fmt.Errorf("%w: found %.40q, expected %q", ErrVersion, first, header[:len(header)-1])
	}
	return content, nil
}
