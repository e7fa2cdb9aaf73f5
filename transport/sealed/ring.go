package sealed

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"fmt"

	"github.com/selkie-go/selkie/internal/nokey"
	"github.com/selkie-go/selkie/internal/siphash"
)

// MaxKeys is the largest number of keys in use.
const MaxKeys = 16

// A held is a key in use, with the keys that are derived from it.
type held struct {
	*secrets
	id    KeyID
	heard int64 // when a packet under it was last accepted; 0 if never
}

// secrets are behind two pointers, because package fmt may print what is behind one.
type secrets struct {
	key       Key
	intro     siphash.Key // for introductions
	challenge siphash.Key // for challenges
	greeting  siphash.Key // for replies to greetings
}

// ring checks keys and derives the others from them. The first one encrypts.
func ring(keys []Key) ([]*held, error) {
	if len(keys) == 0 || len(keys) > MaxKeys {
		return nil, fmt.Errorf("%w: there must be 1 to %d of them, not %d", ErrKey, MaxKeys, len(keys))
	}
	ring := make([]*held, len(keys))
	for i, k := range keys {
		if k == (Key{}) {
			return nil, fmt.Errorf("%w: one is all zeros", ErrKey)
		}
		id := k.ID()
		if id == nokey.ID {
			return nil, fmt.Errorf("%w: %v cannot encrypt", ErrKey, id)
		}
		for _, other := range ring[:i] {
			if other.id == id {
				return nil, fmt.Errorf("%w: %v is there twice", ErrKey, id)
			}
		}
		sip := func(purpose string) siphash.Key {
			b := expand(k, nil, purpose)
			return siphash.NewKey([16]byte(b[:]))
		}
		ring[i] = &held{secrets: &secrets{k, sip("introduction"), sip("challenge"), sip("greeting")}, id: id}
	}
	return ring, nil
}

// expand derives 32 bytes from a key for one purpose: HKDF with SHA-256. Package hkdf takes more than
// twice as long, because it supports any hash and any size.
func expand(k Key, salt []byte, purpose string) [32]byte {
	secret := authenticate(salt, string(k[:]))
	return authenticate(secret[:], "selkie 1 ", purpose, "\x01")
}

var innerPad, outerPad = bytes.Repeat([]byte{0x36}, sha256.BlockSize), bytes.Repeat([]byte{0x5c}, sha256.BlockSize)

// authenticate is HMAC with SHA-256 of a message in parts. The key has at most 64 bytes.
func authenticate(key []byte, message ...string) [sha256.Size]byte {
	var memory [2 * sha256.BlockSize]byte // enough for all but long names of clusters
	inner := append(memory[:0], innerPad...)
	subtle.XORBytes(inner, inner, key)
	for _, part := range message {
		inner = append(inner, part...)
	}
	sum := sha256.Sum256(inner)
	var outer [sha256.BlockSize + sha256.Size]byte
	copy(outer[:], outerPad)
	subtle.XORBytes(outer[:], outer[:], key)
	copy(outer[sha256.BlockSize:], sum[:])
	return sha256.Sum256(outer[:])
}

// A subkey is the cipher of one session.
type subkey struct {
	cipher.AEAD
	nonce [12]byte
}

func newSubkey(k Key, salt []byte, purpose string) *subkey {
	return subkeyOf(expand(k, salt, purpose))
}

func subkeyOf(key [32]byte) *subkey {
	block, err := aes.NewCipher(key[:])
	if err != nil {
		panic(err) // the key has another length than AES-256 takes
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		panic(err) // the block has another length than GCM takes
	}
	return &subkey{AEAD: gcm}
}

// at returns the nonce of a counter, valid until the next call.
func (s *subkey) at(counter uint64) []byte {
	binary.BigEndian.PutUint64(s.nonce[4:], counter)
	return s.nonce[:]
}
