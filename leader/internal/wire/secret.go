package wire

import (
	"crypto/sha256"
	"encoding/base32"
	"strings"
)

// A holder's secret is a suffix of its name in requests and in the table, so that voters of every
// release compare it when they compare the name. Only the part before it is ever shown.
const (
	secretMark   = " secret="
	secretLength = 20 // 20 base32 characters hold 100 bits.

	// MaxNameWithSecret is the maximum length, in bytes, of the name of a holder that has a secret.
	MaxNameWithSecret = MaxName - len(secretMark) - secretLength
)

// WithSecret returns a holder ID that consists of name followed by a hash of secret.
func WithSecret(name, secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return name + secretMark + base32.StdEncoding.EncodeToString(sum[:])[:secretLength]
}

// WithoutSecret returns the name under which a holder is shown.
func WithoutSecret(holder string) string {
	end := len(holder) - secretLength - len(secretMark)
	if end < 0 || !strings.HasPrefix(holder[end:], secretMark) {
		return holder
	}
	isOther := func(r rune) bool { return (r < 'A' || r > 'Z') && (r < '2' || r > '7') }
	if strings.ContainsFunc(holder[end+len(secretMark):], isOther) {
		return holder
	}
	return holder[:end]
}
