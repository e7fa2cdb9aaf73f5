// Package nokey defines the entry of a key ring that stands for traffic without a key. It has the
// form of a key, so that the steps and the guards of a key rotation apply to it, but it never
// encrypts anything.
package nokey

import "crypto/sha256"

// Name is how key files and commands spell the entry and its ID.
const Name = "none"

var (
	// Key is not all zeros, because a key that a program forgot to set must remain an error.
	Key = sha256.Sum256([]byte("selkie 1 no key"))
	// ID is what members announce for the entry.
	ID = [4]byte(new(sha256.Sum256(Key[:]))[:])
)
