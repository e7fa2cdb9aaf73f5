package input

import (
	"errors"
	"fmt"
	"strings"
)

// maxToken is the longest token. The agent accepts no longer header.
const maxToken = 16 << 10

// A Token is the secret that clients of the admin API send in a header.
type Token struct {
	Value string
	// Also is what a client may send instead, or empty. It is the value without its quotes, or the
	// only line of a file with its comment, which a client may pass on unread.
	Also string
}

// ParseToken reads a token that stands alone, as in a variable. Its errors do not contain it.
func ParseToken(s string) (Token, error) {
	s = Trim(s)
	switch i := strings.IndexFunc(s, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }); {
	case i >= 0:
		return Token{}, fmt.Errorf("the token contains %q, which no HTTP header can carry", s[i])
	case len(s) > maxToken:
		return Token{}, fmt.Errorf("the token has more than %d bytes", maxToken)
	}
	if inside, isQuoted := Unquote(s); isQuoted {
		return Token{Value: s, Also: inside}, nil
	}
	return Token{Value: s}, nil
}

// ErrNoToken is the error for a file that has only comments and empty lines.
var ErrNoToken = errors.New("there is no token in it")

// TokenFile reads a file with one token, and any comments and empty lines. If the file has a single
// word, that is the token even if it begins with #.
func TokenFile(b []byte) (Token, error) {
	text, err := Text(b)
	if err != nil {
		return Token{}, err
	}
	all := Trim(string(text))
	var token Token
	first := 0
	for number, line := range Lines(string(text)) {
		line = Trim(line)
		value, _ := CutComment(line)
		switch {
		case len(Words(value)) > 1, line == all && len(Words(line)) == 1:
			value = line // a phrase or a word, in which # may be a character like any other
		case value == "":
			continue
		}
		if first != 0 {
			return Token{}, fmt.Errorf("line %d: there is a token in line %d already: keep one, and begin comments with #", number, first)
		}
		if token, err = ParseToken(value); err != nil {
			return Token{}, fmt.Errorf("line %d: %w", number, err)
		}
		if first = number; line == all && line != value {
			token.Also = line
		}
	}
	if first == 0 {
		return Token{}, ErrNoToken
	}
	return token, nil
}
