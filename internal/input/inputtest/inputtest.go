// Package inputtest writes files in the ways of people and their editors, for the tests of readers.
package inputtest

import (
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"unicode/utf16"
)

// Pick returns one of some choices.
func Pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// AnyCase returns a keyword with some letters in upper case.
func AnyCase(r *rand.Rand, word string) string {
	var b strings.Builder
	for _, letter := range word {
		b.WriteString(Pick(r, string(letter), strings.ToUpper(string(letter))))
	}
	return b.String()
}

// Save returns a file with the lines, among blanks and comments, with any end of lines and in any
// encoding.
func Save(r *rand.Rand, lines ...string) []byte {
	var all []string
	for _, line := range lines {
		all = append(all, Pick(r, nil, []string{""}, []string{"# it's \"Zürich\", a = True", " \t"})...)
		all = append(all, Pick(r, "", "  ", "\t")+line+Pick(r, "", " ", "\u00a0", "\u200b", " # rack 4", "\t#'"))
	}
	end := Pick(r, "\n", "\r\n", "\r")
	text := strings.Join(all, end) + Pick(r, "", end, end+end)
	text = Pick(r, "", "\ufeff") + text
	order := Pick[binary.AppendByteOrder](r, nil, nil, binary.LittleEndian, binary.BigEndian)
	if order == nil {
		return []byte(text)
	}
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return b
}
