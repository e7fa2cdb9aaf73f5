package sealed

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/selkie-go/selkie/internal/nokey"
)

// A Key is the secret of a cluster: 32 random bytes. It prints as its [KeyID].
type Key [32]byte

// A KeyID names a key without revealing it. It is the beginning of its SHA-256.
type KeyID [4]byte

// ErrKey means that a text is not a key, or that a set of keys cannot be used.
var ErrKey = errors.New("sealed: no usable key")

// NewKey returns a key from the randomness of the system.
func NewKey() (k Key) {
	rand.Read(k[:]) // never fails
	return k
}

// ParseKey reads a key as [Key.Reveal] writes it. The error wraps [ErrKey]. It does not quote the
// text, which may be most of a key.
func ParseKey(text string) (k Key, err error) {
	b, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	if err != nil || len(b) != len(k) {
		return k, fmt.Errorf("%w: it must be %d bytes in base64", ErrKey, len(k))
	}
	return Key(b), nil
}

// Reveal returns the key itself, in base64.
func (k Key) Reveal() string { return base64.StdEncoding.EncodeToString(k[:]) }

// ID returns the id of the key.
func (k Key) ID() KeyID {
	sum := sha256.Sum256(k[:])
	return KeyID(sum[:])
}

// String returns the id of the key.
func (k Key) String() string { return "key " + k.ID().String() }

// GoString returns the id of the key, for %#v.
func (k Key) GoString() string { return k.String() }

// Format prints the id of the key for every verb, because %d and %x would print the key.
func (k Key) Format(f fmt.State, _ rune) { io.WriteString(f, k.String()) }

// MarshalText returns the id of the key, so that it cannot get into JSON by accident.
func (k Key) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// String returns the id in hexadecimal, or "none" for that of selkie.NoKey.
func (id KeyID) String() string {
	if id == nokey.ID {
		return nokey.Name
	}
	return hex.EncodeToString(id[:])
}

// ParseKeyID reads an id as String writes it. The error does not quote the text, which may be a key.
func ParseKeyID(text string) (id KeyID, err error) {
	if strings.EqualFold(text, nokey.Name) {
		return nokey.ID, nil
	}
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(id) {
		return id, fmt.Errorf("sealed: not the id of a key, which has %d hexadecimal digits", 2*len(id))
	}
	return KeyID(b), nil
}
