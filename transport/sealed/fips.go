package sealed

import (
	"crypto/fips140"
	"errors"
)

// ErrFIPSOnly is the error if Go allows only what FIPS 140 approves. Nonces are counters here, and
// Go accepts AES-GCM only with random ones then.
var ErrFIPSOnly = errors.New("GODEBUG=fips140=only forbids AES-GCM with counters as nonces, which selkie uses with and without a key: use fips140=on, or TLS without a key")

// allowed returns an error if [newSubkey] would fail.
func allowed() error {
	if fips140.Enforced() {
		return ErrFIPSOnly
	}
	return nil
}
