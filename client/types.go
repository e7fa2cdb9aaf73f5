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

// A Self describes the member that serves the API. In JSON it is one object with the keys of the
// member.
type Self struct {
	Member    selkie.Member  `json:"-"`
	Wire      string         `json:"wire"` // Wire is the wire format, as [selkie.Wire] prints it.
	Cluster   string         `json:"cluster"`
	Profile   string         `json:"profile"`   // Profile is an agent's timing profile, and empty for other programs.
	Encrypted bool           `json:"encrypted"` // A key or TLS encrypts the member's packets.
	Version   string         `json:"version"`   // The member runs this version of selkie.
	Uptime    time.Duration  `json:"-"`         // Uptime counts from when the member began to serve the API.
	Members   map[string]int `json:"members"`   // Members counts the members in each state.
	Problems  []Problem      `json:"problems"`
	// Incomplete, if set, says why the member does not know its cluster, so that it may lack
	// members, services and keys.
	Incomplete string `json:"incomplete,omitempty"`
	// MayBeFirst says that the only reason for Incomplete is that the member has just started without
	// seeds, and waits for a call from a cluster that it may have had.
	MayBeFirst bool `json:"may_be_first,omitempty"`
	// MapsDir is the directory in which an agent saves the maps, once it has any. It is empty if the
	// agent has none, and for other programs. The problem "storage" says if it cannot be used.
	MapsDir string `json:"maps_dir,omitempty"`
	// Transport is "udp" or "tcp". A program that embeds a node leaves it empty unless it has TCP
	// connections or a certificate.
	Transport string `json:"transport,omitempty"`
	// CertificateExpiry is when the member's certificate or a CA above it expires. It is zero
	// without TLS.
	CertificateExpiry time.Time `json:"certificate_expiry,omitzero"`
	// PeerCertificates has the certificates of the currently connected members, sorted by address.
	// It is nil without TLS.
	PeerCertificates []PeerCertificate `json:"peer_certificates,omitzero"`
	// RevocationLists has the lists in force, sorted by issuer. It is nil without TLS.
	RevocationLists []RevocationList `json:"revocation_lists,omitzero"`
}

// A RevocationList is the JSON form of a [selkie.RevocationList].
type RevocationList struct {
	Issuer     string    `json:"issuer"`
	Issued     time.Time `json:"issued"`
	NextUpdate time.Time `json:"next_update,omitzero"`
	Revoked    int       `json:"revoked"`        // Revoked counts the revoked certificates.
	Digest     string    `json:"digest"`         // Digest is a hash of the revoked serial numbers.
	IsKept     bool      `json:"kept,omitempty"` // The CA file has lost this list, which applies until the next restart.
}

// A PeerCertificate describes the certificate that another member has presented.
type PeerCertificate struct {
	Addr    string    `json:"addr"`    // Addr was either dialled, or named by the member.
	Subject string    `json:"subject"` // Subject is cut to 256 characters.
	Issuer  string    `json:"issuer"`  // Issuer is cut to 256 characters.
	Serial  string    `json:"serial"`  // Serial is in hexadecimal, as openssl prints it.
	Expiry  time.Time `json:"expiry"`  // Expiry is when the certificate or a CA above it expires, whichever comes first.
}

// selfFields are the fields of a Self without its methods.
type selfFields Self

type selfJSON struct {
	selfFields
	UptimeText    string  `json:"uptime"`
	UptimeSeconds float64 `json:"uptime_seconds"`
}

// MarshalJSON returns the answer of GET /api/v1/self.
func (s Self) MarshalJSON() ([]byte, error) {
	return api.Merge(s.Member, selfJSON{selfFields(s), s.Uptime.Round(time.Second).String(), s.Uptime.Seconds()})
}

// UnmarshalJSON reads what MarshalJSON returns.
func (s *Self) UnmarshalJSON(text []byte) error {
	var j selfJSON
	if err := errors.Join(json.Unmarshal(text, &j), json.Unmarshal(text, &j.Member)); err != nil {
		return err
	}
	*s = Self(j.selfFields)
	s.Uptime = duration(j.UptimeSeconds)
	return nil
}

func duration(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds * float64(time.Second)))
}

// A Problem is a [selkie.Problem] of the member, or a problem of the agent that runs the member.
type Problem struct {
	Kind  string    `json:"kind"`
	Since time.Time `json:"since"`
	Text  string    `json:"text"`
}

// An Event is a [selkie.Event] of the member, or a payload that an agent received.
type Event struct {
	Time time.Time `json:"time"`
	// Kind is a word as [selkie.EventKind] prints it, or "message" or "broadcast". Later versions
	// may add kinds.
	Kind    string          `json:"kind"`
	Member  selkie.Member   `json:"-"`       // This member changed, or sent the payload.
	Members []selkie.Member `json:"members"` // Only a snapshot lists the members.
	// Incomplete says that a snapshot may lack members, because the member has not joined its
	// cluster yet. A complete one follows when it has.
	Incomplete bool `json:"-"`

	From        string  `json:"from"` // From is the address of a payload's sender.
	Payload     []byte  `json:"payload,omitempty"`
	PayloadText *string `json:"payload_text,omitempty"` // PayloadText repeats a payload that is valid UTF-8.

	Raw json.RawMessage `json:"-"` // Raw is the event as it was sent. Use it to pass the event on.
}

// UnmarshalJSON reads an event of GET /api/v1/events, or the input of a command of --on-event.
func (e *Event) UnmarshalJSON(text []byte) error {
	type fields Event
	e.Raw = bytes.Clone(text)
	all := struct {
		*fields
		Complete bool `json:"complete"`
	}{(*fields)(e), true} // A member that omits "complete" counts as complete.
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
	Name string `json:"name"` // A member without a name is given by its address.
	Addr string `json:"addr"` // Addr is IP:port.
}

// A Response is the answer of one member to [Client.Query].
type Response struct {
	MemberRef
	Payload     []byte  `json:"payload,omitempty"`
	PayloadText *string `json:"payload_text,omitempty"` // PayloadText repeats a payload that is valid UTF-8.
	Error       string  `json:"error,omitempty"`        // Error says why there is no answer.
}

// A Map is a shared map that has keys.
type Map struct {
	Name string `json:"name"`
	Keys int    `json:"keys"` // Keys counts the keys that have a value.
}

// An Entry is a key of a shared map, and its value unless it was deleted.
type Entry struct {
	Key       string  `json:"key"`
	Value     []byte  `json:"value,omitempty"`
	ValueText *string `json:"value_text,omitempty"` // ValueText repeats a UTF-8 value. A write uses it only if Value is nil.
	Deleted   bool    `json:"deleted,omitempty"`
	// KeyBytes is the key if that is not valid UTF-8. Key then has U+FFFD in place of each invalid
	// byte.
	KeyBytes []byte `json:"key_bytes,omitempty"`
}

// Reloaded has the settings that a reload changed, and those that need a restart.
type Reloaded struct {
	Changed  []string `json:"changed"`
	Restart  []string `json:"needs_restart"`
	Warnings []string `json:"warnings,omitempty"` // Warnings tell people of likely mistakes in settings, and of skipped seeds.
}

// Keys lists the cluster's known encryption keys, and names the agent's key file.
type Keys struct {
	File string `json:"file"`
	Keys []Key  `json:"keys"`
}

// A Key is a [selkie.KeyStatus]. It has the ID of a key, never the key.
type Key struct {
	ID      string      `json:"id"`
	Held    bool        `json:"held"`              // The agent accepts packets under this key.
	Primary bool        `json:"primary"`           // The agent encrypts with this key.
	Retired *time.Time  `json:"retired,omitempty"` // The key is accepted until this time.
	Heard   *time.Time  `json:"heard,omitempty"`   // The latest packet under this key came at this time.
	Missing []MemberRef `json:"missing"`           // These active members may not accept the key.
	Using   []MemberRef `json:"using"`             // These active members may encrypt with the key.
	// Accepting lists the active members that have announced that they accept the key. It is nil if
	// the agent does not say.
	Accepting []MemberRef `json:"accepting"`
}
