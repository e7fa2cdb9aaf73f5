package replication

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// CallThrough returns the answer of the member to, which is asked by the member via.
func (c *Adapter) CallThrough(ctx context.Context, via, to swim.ID, question []byte, answerSize int) ([]byte, error) {
	answer, _, err := c.endpoint.CallThrough(ctx, []swim.ID{via}, to, question, answerSize)
	return answer, err
}

// maxNamedRelays is how many of the relays that a call names are asked.
const maxNamedRelays = 8

// FindRelay asks a member through the named relays that are active, and up to count others: the one
// that the core prefers, the one that was found last, and then random ones. It returns the first
// that brings an answer, or zero.
func (c *Adapter) FindRelay(ctx context.Context, to swim.ID, question []byte, named []swim.ID, count int) swim.ID {
	preferred, others := c.relaysFor(to)
	if last := c.foundRelay.Load(); last != nil {
		if i := slices.Index(others, *last); i >= 0 {
			others[0], others[i] = others[i], others[0]
		}
	}
	if preferred != (swim.ID{}) {
		others = slices.Insert(others, 0, preferred)
	}
	var asked []swim.ID
	for _, id := range named {
		if i := slices.Index(others, id); i >= 0 && len(asked) < maxNamedRelays {
			asked = append(asked, id)
			others = slices.Delete(others, i, i+1)
		}
	}
	asked = append(asked, others[:min(len(others), count)]...)
	_, via, err := c.endpoint.CallThrough(ctx, asked, to, question, 0)
	if err == nil {
		c.foundRelay.Store(&via)
	}
	return via
}

// relaysFor returns the members that can relay a call to a target: the one that the core prefers,
// which may be zero, and all others in a random order.
func (c *Adapter) relaysFor(target swim.ID) (preferred swim.ID, others []swim.ID) {
	preferred = c.loop.Ask(func() swim.ID {
		if id, ok := c.loop.Core().PreferredRelay(); ok && id != target {
			return id
		}
		return swim.ID{}
	})
	isTaken := func(id swim.ID) bool { return id == target || id == preferred }
	others = slices.DeleteFunc(c.Members().Active(), isTaken)
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	return preferred, others
}
