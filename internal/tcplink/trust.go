package tcplink

import "time"

// Trust describes the CA file of a member. Members send it to each other in JSON.
type Trust struct {
	// IsKnown is false without TLS, and if the program builds its TLS configuration itself.
	IsKnown bool             `json:"known"`
	CAs     []CA             `json:"cas,omitempty"`
	Lists   []RevocationList `json:"revocation_lists,omitempty"` // sorted by issuer
}

// A CA is a certificate that a member trusts.
type CA struct {
	Subject     string `json:"subject"`
	Fingerprint string `json:"fingerprint"` // the first eight bytes of its SHA-256 hash, in hexadecimal
}

// A RevocationList sums up the CRLs of one issuer. It converts to the type of that name in package
// selkie, which describes the fields.
type RevocationList struct {
	Issuer     string    `json:"issuer"`
	Issued     time.Time `json:"issued"`
	NextUpdate time.Time `json:"next_update,omitzero"`
	Revoked    int       `json:"revoked"`
	Digest     string    `json:"digest"`
	IsKept     bool      `json:"kept,omitempty"`
}

// A Verdict says what a member would do with a certificate. If it cannot tell, the certificate is
// neither admitted nor refused.
type Verdict struct {
	IsAdmitted bool   `json:"admitted,omitempty"`
	IsRefused  bool   `json:"refused,omitempty"`
	Reason     string `json:"reason,omitempty"` // why it is refused, or why the member cannot tell
}
