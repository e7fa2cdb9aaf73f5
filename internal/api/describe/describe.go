// Package describe turns the values of a node into those of the admin API and of package explain.
// The server and the commands both use it.
package describe

import (
	"cmp"
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/explain"
	"github.com/selkie-go/selkie/internal/wallclock"
)

// SelfFirst returns this member first, and the others sorted by address.
func SelfFirst(members iter.Seq[selkie.Member]) []selkie.Member {
	all := make([]selkie.Member, 1)
	for m := range members {
		if m.Self {
			all[0] = m
		} else {
			all = append(all, m)
		}
	}
	return all
}

// States returns how many members are in each state.
func States(members iter.Seq[selkie.Member]) map[string]int {
	count := map[string]int{"alive": 0, "suspect": 0, "down": 0, "left": 0}
	for m := range members {
		count[m.State.String()]++
	}
	return count
}

// Ref returns the name and the address of a member. The name is the address if there is none.
func Ref(m selkie.Member) client.MemberRef {
	at := m.Addr().String()
	return client.MemberRef{Name: cmp.Or(m.Name(), at), Addr: at}
}

func Refs(members []selkie.Member) []client.MemberRef {
	all := make([]client.MemberRef, 0, len(members))
	for _, m := range members {
		all = append(all, Ref(m))
	}
	return all
}

// Called formats a member as "name (address)", or as the address alone if it has no name.
func Called(m client.MemberRef) string {
	if m.Name == m.Addr {
		return m.Addr
	}
	return fmt.Sprintf("%s (%s)", escape.Quote(m.Name), m.Addr)
}

func Response(r selkie.Response) client.Response {
	info := client.Response{MemberRef: Ref(r.Member)}
	if r.Err != nil {
		info.Error = strings.TrimPrefix(r.Err.Error(), "selkie: ")
		return info
	}
	info.Payload, info.PayloadText = r.Payload, Text(r.Payload)
	return info
}

func Entry(e selkie.Entry) client.Entry {
	entry := client.Entry{Value: e.Value, Deleted: e.Value == nil}
	entry.Key, entry.KeyBytes = Key(e.Key)
	if !entry.Deleted {
		entry.ValueText = Text(e.Value)
	}
	return entry
}

// Key returns a key of a map as valid UTF-8, and also its bytes if those differ.
func Key(key string) (text string, raw []byte) {
	if utf8.ValidString(key) {
		return key, nil
	}
	return string([]rune(key)), []byte(key)
}

// Text returns a payload as a text, or nil if it is not valid UTF-8.
func Text(payload []byte) *string {
	if !utf8.Valid(payload) {
		return nil
	}
	text := string(payload)
	return &text
}

// Explained converts a member to an [explain.Member], omitting its tags.
func Explained(m selkie.Member) explain.Member {
	ref := Ref(m)
	return explain.Member{
		Name: strings.Clone(escape.Name(ref.Name)), // the history must not keep the tags in memory
		Addr: ref.Addr, State: m.State.String(), Self: m.Self, Since: wallclock.Of(m.Since),
		Generation: m.ID.Generation(), Incarnation: m.Incarnation, Cause: explainedCause(m.Cause),
		BeganEarlier: m.BeganEarlier, NeverMet: m.NeverMet,
	}
}

// Moves returns the new address of each member that has moved, by its old one.
func Moves(members []selkie.Member) map[string]string {
	all := make([]explain.Member, len(members))
	for i, m := range members {
		all[i] = Explained(m)
	}
	explain.MarkMoves(all)
	moves := make(map[string]string)
	for _, m := range all {
		if m.MovedTo != "" {
			moves[m.Addr] = m.MovedTo
		}
	}
	return moves
}

func explainedCause(c *selkie.Cause) *explain.Cause {
	if c == nil {
		return nil
	}
	cause := &explain.Cause{Proof: c.Proof.String(), LastHeard: c.LastHeard, Probe: explain.Probe(c.Probe)}
	for _, id := range append([]selkie.ID{c.Accuser}, c.Others[:]...) {
		if id != (selkie.ID{}) {
			cause.Accusers = append(cause.Accusers, id.Addr().String())
		}
	}
	return cause
}
