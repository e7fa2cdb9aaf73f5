package selkie

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/node/metadata"
	"github.com/selkie-go/selkie/internal/node/view"
	"github.com/selkie-go/selkie/internal/wallclock"
	"github.com/selkie-go/selkie/swim"
)

// memberJSON is a member in JSON. Programs rely on the keys.
type memberJSON struct {
	Name        string            `json:"name"` // the address if there is none
	Addr        netip.AddrPort    `json:"addr"`
	State       State             `json:"state"`
	Generation  uint64            `json:"generation"`
	Incarnation uint64            `json:"incarnation"`
	Since       time.Time         `json:"since"`
	Self        bool              `json:"self"`
	Tags        map[string]string `json:"tags"`
	Cause       *Cause            `json:"cause,omitempty"`

	BeganEarlier bool `json:"began_earlier,omitempty"`
	NeverMet     bool `json:"never_met,omitempty"`
}

func (m Member) json() memberJSON {
	return memberJSON{
		Name:        cmp.Or(m.Name(), m.Addr().String()),
		Addr:        m.Addr(),
		State:       m.State,
		Generation:  m.ID.Generation(),
		Incarnation: m.Incarnation,
		Since:       wallclock.Of(m.Since),
		Self:        m.Self,
		Tags:        maps.Collect(m.Tags()),
		Cause:       m.Cause,

		BeganEarlier: m.BeganEarlier,
		NeverMet:     m.NeverMet,
	}
}

// MarshalJSON returns an object with the keys name, addr, state, generation, incarnation, since, self
// and tags, and perhaps cause, began_earlier and never_met. A member without a name has its address
// for one.
func (m Member) MarshalJSON() ([]byte, error) { return json.Marshal(m.json()) }

// UnmarshalJSON reads what MarshalJSON returns.
func (m *Member) UnmarshalJSON(text []byte) error {
	var j memberJSON
	if err := json.Unmarshal(text, &j); err != nil {
		return err
	}
	id, err := swim.NewID(j.Addr, j.Generation)
	if err != nil {
		return fmt.Errorf("selkie: %w", err)
	}
	if j.Name == j.Addr.String() {
		j.Name = ""
	}
	*m = Member{
		ID: id, Incarnation: j.Incarnation, State: j.State, Since: j.Since, Cause: j.Cause, Self: j.Self,
		BeganEarlier: j.BeganEarlier,
		NeverMet:     j.NeverMet,
		metadata:     metadata.Encode(j.Name, nil, j.Tags),
	}
	return nil
}

// MarshalJSON returns the object of the member with the keys time and kind, and if they are set
// old_generation and members.
func (e Event) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Time time.Time `json:"time"`
		Kind EventKind `json:"kind"`
		memberJSON
		OldGeneration uint64   `json:"old_generation,omitempty"`
		Members       []Member `json:"members,omitempty"`
	}{e.Time, e.Kind, e.Member.json(), e.Old.Generation(), e.Members})
}

// MarshalText returns the kind as String does.
func (k EventKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText reads what MarshalText returns.
func (k *EventKind) UnmarshalText(text []byte) error {
	kind, ok := view.EventKindNamed(string(text))
	if !ok {
		return fmt.Errorf("selkie: no event is called %q", text)
	}
	*k = EventKind(kind)
	return nil
}

// MarshalJSON returns an object with the keys state, proof, accuser, confirmed, gossiped, last_heard
// and text.
func (c Cause) MarshalJSON() ([]byte, error) {
	type fields Cause
	j := struct {
		State   State  `json:"state"`
		Proof   string `json:"proof,omitempty"`
		Accuser string `json:"accuser,omitempty"`
		fields
		Text string `json:"text"`
	}{State: c.State, fields: fields(c), Text: c.String()}
	j.LastHeard = wallclock.Of(c.LastHeard)
	if c.State != Left {
		j.Proof = c.Proof.String()
	}
	if c.Accuser != (ID{}) {
		j.Accuser = c.Accuser.Addr().String()
	}
	return json.Marshal(j)
}
