package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/api"
)

// A Self describes the member that serves the API. In JSON it is one object with the keys of the member.
type Self struct {
	Member    selkie.Member  `json:"-"`
	Wire      string         `json:"wire"`      // as [selkie.Wire] prints it
	Cluster   string         `json:"cluster"`   // the name of the cluster
	Profile   string         `json:"profile"`   // the timing profile of an agent; empty for other programs
	Encrypted bool           `json:"encrypted"` // whether its packets are, by a key or by TLS
	Version   string         `json:"version"`   // of selkie
	Uptime    time.Duration  `json:"-"`         // since it began to serve the API
	Members   map[string]int `json:"members"`   // the number of members in each state
	Problems  []Problem      `json:"problems"`
	// Incomplete says why the member does not know its cluster, so that its lists may lack members, services and keys. It is
	// empty if it does, and for an older agent.
	Incomplete string `json:"incomplete,omitempty"`
	// Transport is "udp" or "tcp". It is empty for an older agent, and for another program unless that has
	// connections or a certificate of package tcp.
	Transport string `json:"transport,omitempty"`
	// CertificateExpiry is when its certificate or a CA above it expires. It is zero without TLS.
	CertificateExpiry time.Time `json:"certificate_expiry,omitzero"`
	// PeerCertificates are those of the members to which it has a connection at the moment, sorted by address. They
	// are nil without TLS, and for an older agent.
	PeerCertificates []PeerCertificate `json:"peer_certificates,omitzero"`
	// RevocationLists are those in force, sorted by issuer. They are nil without TLS, and for an older agent.
	RevocationLists []RevocationList `json:"revocation_lists,omitzero"`
}

// A RevocationList is a [selkie.RevocationList].
type RevocationList struct {
	Issuer     string    `json:"issuer"`
	Issued     time.Time `json:"issued"`
	NextUpdate time.Time `json:"next_update,omitzero"`
	Revoked    int       `json:"revoked"`        // the number of revoked certificates
	Digest     string    `json:"digest"`         // of their serial numbers
	IsKept     bool      `json:"kept,omitempty"` // the CA file has lost a list, which applies until the next restart
}

// A PeerCertificate describes the certificate that another member has presented.
type PeerCertificate struct {
	Addr    string    `json:"addr"`    // that was dialled, or that the member has named
	Subject string    `json:"subject"` // cut to 256 characters
	Issuer  string    `json:"issuer"`  // cut to 256 characters
	Serial  string    `json:"serial"`  // in hexadecimal, as openssl prints it
	Expiry  time.Time `json:"expiry"`  // of the certificate or a CA above it, whichever comes first
}

// selfFields are the fields of a Self without its methods.
type selfFields Self

type selfJSON struct {
	selfFields
	Sealed        bool    `json:"sealed"` // deprecated name of encrypted
	UptimeText    string  `json:"uptime"`
	UptimeSeconds float64 `json:"uptime_seconds"`
}

// MarshalJSON returns the answer of GET /api/v1/self.
func (s Self) MarshalJSON() ([]byte, error) {
	return api.Merge(s.Member, selfJSON{selfFields(s), s.Encrypted, s.Uptime.Round(time.Second).String(), s.Uptime.Seconds()})
}

// UnmarshalJSON reads what MarshalJSON returns.
func (s *Self) UnmarshalJSON(text []byte) error {
	var j selfJSON
	if err := errors.Join(json.Unmarshal(text, &j), json.Unmarshal(text, &j.Member)); err != nil {
		return err
	}
	*s = Self(j.selfFields)
	s.Encrypted = j.Encrypted || j.Sealed
	s.Uptime = duration(j.UptimeSeconds)
	return nil
}

func duration(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds * float64(time.Second)))
}

// A Problem is a [selkie.Problem] of the member, or one of the agent around it.
type Problem struct {
	Kind  string    `json:"kind"`
	Since time.Time `json:"since"`
	Text  string    `json:"text"`
}

// An Event is a [selkie.Event] of the member, or a payload that an agent received.
type Event struct {
	Time time.Time `json:"time"`
	// Kind is a word as [selkie.EventKind] prints it, or "message" or "broadcast". Later versions may add
	// kinds.
	Kind    string          `json:"kind"`
	Member  selkie.Member   `json:"-"`       // the member that changed, or sent the payload
	Members []selkie.Member `json:"members"` // all members, in a snapshot only
	// Incomplete says that a snapshot may lack members, because the member has not joined its cluster yet. A complete
	// one follows when it has.
	Incomplete bool `json:"-"`

	From        string  `json:"from"` // the address of the sender of a payload
	Payload     []byte  `json:"payload,omitempty"`
	PayloadText *string `json:"payload_text,omitempty"` // the payload, if it is valid UTF-8

	Raw json.RawMessage `json:"-"` // the event as it was sent; use it to pass the event on
}

// UnmarshalJSON reads an event of GET /api/v1/events, or the input of a command of --on-event.
func (e *Event) UnmarshalJSON(text []byte) error {
	type fields Event
	e.Raw = bytes.Clone(text)
	all := struct {
		*fields
		Complete bool `json:"complete"`
	}{(*fields)(e), true} // Older members do not say.
	err := errors.Join(json.Unmarshal(text, &all), json.Unmarshal(text, &e.Member))
	e.Incomplete = !all.Complete
	return err
}

// MarshalJSON returns Raw, which has the member too, or else the other fields.
func (e Event) MarshalJSON() ([]byte, error) {
	if e.Raw != nil {
		return e.Raw, nil
	}
	type fields Event
	parts := []any{fields(e), e.Member}
	if e.Incomplete {
		parts = append(parts, map[string]bool{"complete": false})
	}
	merged, err := api.Merge(parts...)
	if err != nil {
		return nil, err
	}
	return json.Marshal(merged)
}

// A MemberRef names a member.
type MemberRef struct {
	Name string `json:"name"` // the address if it has none
	Addr string `json:"addr"` // IP:port
}

// A Response is the answer of one member to [Client.Query].
type Response struct {
	MemberRef
	Payload     []byte  `json:"payload,omitempty"`
	PayloadText *string `json:"payload_text,omitempty"` // the payload, if it is valid UTF-8
	Error       string  `json:"error,omitempty"`        // why there is no answer
}

// A Map is a shared map that has keys.
type Map struct {
	Name string `json:"name"`
	Keys int    `json:"keys"` // how many have a value
}

// An Entry is a key of a shared map, and its value unless it was deleted.
type Entry struct {
	Key       string  `json:"key"`
	Value     []byte  `json:"value,omitempty"`
	ValueText *string `json:"value_text,omitempty"` // the value, if it is valid UTF-8; written only if Value is nil
	Deleted   bool    `json:"deleted,omitempty"`
	// KeyBytes is the key if that is not valid UTF-8. Key then has U+FFFD in place of each invalid byte.
	KeyBytes []byte `json:"key_bytes,omitempty"`
}

// Reloaded has the settings that a reload changed, and those that need a restart.
type Reloaded struct {
	Changed  []string `json:"changed"`
	Restart  []string `json:"needs_restart"`
	Warnings []string `json:"warnings,omitempty"` // for people: settings that may be mistakes, and seeds that are skipped
}

// Keys has the known keys of the cluster, and the key file of the agent.
type Keys struct {
	File string `json:"file"`
	Keys []Key  `json:"keys"`
}

// A Key is a [selkie.KeyStatus]. It has the ID of a key, never the key.
type Key struct {
	ID      string      `json:"id"`
	Held    bool        `json:"held"`              // the agent accepts packets under this key
	Primary bool        `json:"primary"`           // the agent encrypts with it
	Retired *time.Time  `json:"retired,omitempty"` // the end of its acceptance
	Heard   *time.Time  `json:"heard,omitempty"`   // when the latest packet under this key came
	Missing []MemberRef `json:"missing"`           // active members that may not accept it
	Using   []MemberRef `json:"using"`             // active members that may encrypt with it
	// Accepting are the active members that have announced that they accept it. It is nil for an older agent.
	Accepting []MemberRef `json:"accepting"`
}
