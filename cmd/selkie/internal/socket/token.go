package socket

import (
	"os"

	"github.com/selkie-go/selkie/cmd/selkie/internal/exit"
	"github.com/selkie-go/selkie/cmd/selkie/internal/safefile"
	"github.com/selkie-go/selkie/internal/input"
)

// Variables with the token that clients need over HTTP, and with the path of a file that has it.
const (
	TokenVariable     = "SELKIE_ADMIN_TOKEN"
	TokenFileVariable = "SELKIE_ADMIN_TOKEN_FILE"
)

// ReadToken returns the token in a file. Without a path it returns that of [TokenVariable], which
// may be empty. readable is that of [safefile.ReadSecret].
func ReadToken(path string, readable bool) (input.Token, error) {
	if path == "" {
		token, err := input.ParseToken(os.Getenv(TokenVariable))
		if err != nil {
			return token, exit.Errorf(exit.Usage, "%s: %w", TokenVariable, err)
		}
		return token, nil
	}
	return ReadTokenFile("--admin-token-file", path, readable)
}

// ReadTokenFile returns the token in a file. An error begins with the name of the flag.
func ReadTokenFile(flag, path string, readable bool) (input.Token, error) {
	text, err := safefile.ReadSecret(path, readable)
	if err != nil {
		return input.Token{}, exit.Errorf(exit.Usage, "%s: %w", flag, err)
	}
	token, err := input.TokenFile(text)
	if err != nil {
		return token, exit.Errorf(exit.Usage, "%s: %s: %w", flag, path, err)
	}
	return token, nil
}
