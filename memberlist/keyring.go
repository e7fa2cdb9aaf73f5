package memberlist

import (
	"bytes"
	"crypto/cipher"
	"errors"
	"slices"
	"sync"

	"github.com/selkie-go/selkie/mlwire"
)

// A Keyring holds the keys of a member. The primary key encrypts, and all are tried to decrypt. To
// replace a key, add the new one everywhere, then use it everywhere, then remove the old one.
//
// It is safe for concurrent use, also while the member runs.
type Keyring struct {
	mu      sync.Mutex
	keys    [][]byte      // the primary one first
	ciphers []cipher.AEAD // of the keys; replaced, never changed
}

// NewKeyring returns a ring with a primary key and any others. Without both, nothing is encrypted.
func NewKeyring(keys [][]byte, primaryKey []byte) (*Keyring, error) {
	k := new(Keyring)
	if len(primaryKey) == 0 {
		if len(keys) > 0 {
			return nil, errors.New("empty primary key not allowed")
		}
		return k, nil
	}
	for _, key := range append([][]byte{primaryKey}, keys...) {
		if err := k.AddKey(key); err != nil {
			return nil, err
		}
	}
	return k, nil
}

// ValidateKey returns an error unless a key has the 16, 24 or 32 bytes of AES-128, AES-192 or AES-256.
func ValidateKey(key []byte) error {
	if n := len(key); n != 16 && n != 24 && n != 32 {
		return errors.New("key size must be 16, 24 or 32 bytes")
	}
	return nil
}

// AddKey adds a key, unless the ring has it. The first key of a ring is its primary one.
func (k *Keyring) AddKey(key []byte) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := ValidateKey(key); err != nil || k.index(key) >= 0 {
		return err
	}
	return k.set(append(k.keys, bytes.Clone(key)))
}

// UseKey makes a key of the ring the primary one.
func (k *Keyring) UseKey(key []byte) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	i := k.index(key)
	if i < 0 {
		return errors.New("requested key is not in the keyring")
	}
	return k.set(slices.Concat(k.keys[i:i+1], k.keys[:i], k.keys[i+1:]))
}

// RemoveKey removes a key if the ring has it. The primary key is an error.
func (k *Keyring) RemoveKey(key []byte) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch i := k.index(key); i {
	case -1:
		return nil
	case 0:
		return errors.New("removing the primary key is not allowed")
	default:
		return k.set(slices.Concat(k.keys[:i], k.keys[i+1:]))
	}
}

// GetKeys returns all keys, the primary one first.
func (k *Keyring) GetKeys() [][]byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.keys)
}

// GetPrimaryKey returns the key that encrypts, or nil.
func (k *Keyring) GetPrimaryKey() []byte {
	if keys := k.GetKeys(); len(keys) > 0 {
		return keys[0]
	}
	return nil
}

func (k *Keyring) addPrimary(key []byte) error {
	if err := k.AddKey(key); err != nil {
		return err
	}
	return k.UseKey(key)
}

func (k *Keyring) index(key []byte) int {
	return slices.IndexFunc(k.keys, func(other []byte) bool { return bytes.Equal(key, other) })
}

func (k *Keyring) set(keys [][]byte) (err error) {
	ciphers := make([]cipher.AEAD, len(keys))
	for i, key := range keys {
		if ciphers[i], err = mlwire.NewKey(key); err != nil {
			return err
		}
	}
	k.keys, k.ciphers = keys, ciphers
	return nil
}

// currentCiphers returns the keys ready for use. A nil ring has none.
func (k *Keyring) currentCiphers() []cipher.AEAD {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.ciphers
}
