package statefile

import (
	"time"

	"github.com/selkie-go/selkie/internal/departure"
	"github.com/selkie-go/selkie/swim"
)

// An account is a [departure.Account] in the file.
type account struct {
	Since        time.Time `json:"since"`
	BeganEarlier bool      `json:"began_earlier,omitempty"`
	NeverMet     bool      `json:"never_met,omitempty"`
	Cause        *cause    `json:"cause,omitempty"`
}

type cause struct {
	Proof     string    `json:"proof"`
	Accusers  []id      `json:"accusers,omitempty"`
	Confirmed int       `json:"confirmed,omitempty"`
	Gossiped  bool      `json:"gossiped,omitempty"`
	LastHeard time.Time `json:"last_heard,omitzero"`
}

// proofs has the words for the proofs in the file.
var proofs = map[swim.Proof]string{swim.ProofSilent: "silent", swim.ProofWitnessed: "witnessed", swim.ProofRefused: "refused"}

// SetAccounts adds the time and the cause to each saved member that is down or has left. find
// returns the account of the member at an address.
func (s *State) SetAccounts(find func(swim.Addr) (departure.Account, bool)) {
	for i, m := range s.Members {
		saved, err := m.parse()
		if err != nil || m.State.state().Active() {
			continue
		}
		if a, ok := find(saved.Addr()); ok && a.ID == saved && a.State == m.State.state() {
			s.Members[i].Account = account{
				Since:        a.Since,
				BeganEarlier: a.BeganEarlier,
				NeverMet:     a.NeverMet,
				Cause:        causeOf(a.Evidence),
			}
		}
	}
}

// Accounts returns what [State.SetAccounts] has added.
func (s *State) Accounts() (all []departure.Account) {
	for _, m := range s.Members {
		saved, err := m.parse()
		if err != nil || m.Account.Since.IsZero() {
			continue
		}
		all = append(all, departure.Account{
			ID:           saved,
			State:        m.State.state(),
			Since:        m.Account.Since,
			BeganEarlier: m.Account.BeganEarlier,
			NeverMet:     m.Account.NeverMet,
			Evidence:     m.Account.Cause.evidence(),
		})
	}
	return all
}

func causeOf(e *departure.Evidence) *cause {
	if e == nil {
		return nil
	}
	c := &cause{Proof: proofs[e.Proof], Confirmed: e.Confirmed, Gossiped: e.Gossiped, LastHeard: e.LastHeard}
	for _, accuser := range e.Accusers {
		c.Accusers = append(c.Accusers, idOf(accuser))
	}
	return c
}

// evidence returns the cause. A proof of a later release counts as the weakest one.
func (c *cause) evidence() *departure.Evidence {
	if c == nil {
		return nil
	}
	e := &departure.Evidence{Confirmed: c.Confirmed, Gossiped: c.Gossiped, LastHeard: c.LastHeard}
	for proof, word := range proofs {
		if word == c.Proof {
			e.Proof = proof
		}
	}
	for _, saved := range c.Accusers {
		if accuser, err := saved.parse(); err == nil {
			e.Accusers = append(e.Accusers, accuser)
		}
	}
	return e
}

// DropTimes clears the fields that change as time passes, or when the clock is set. It does not
// affect copies of the member.
func (m *member) DropTimes() {
	m.Remaining = 0
	m.Account.Since = time.Time{}
	if m.Account.Cause != nil {
		c := *m.Account.Cause
		c.LastHeard = time.Time{}
		m.Account.Cause = &c
	}
}
