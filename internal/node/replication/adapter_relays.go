package replication

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/selkie-go/selkie/swim"
)

// CallThrough returns the answer of the member to, which is asked by the member via.
func (c *Adapter) CallThrough(ctx context.Context, via, to swim.ID, question []byte, answerSize int) ([]byte, error) {
	return c.endpoint.CallThrough(ctx, via, to, question, answerSize)
}

// maxNamedRelays is how many of the relays that a call names are asked.
const maxNamedRelays = 8

// FindRelay asks a member through the named relays that are active, and up to count others: the one
// that the core prefers, the one that was found last, and then random ones. It returns the first
// that brings an answer, or zero.
func (c *Adapter) FindRelay(ctx context.Context, to swim.ID, question []byte, named []swim.ID, count int) swim.ID {
	preferred, others := c.relaysFor(to)
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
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
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found := make(chan swim.ID, len(asked))
	var asking sync.WaitGroup
	for _, via := range asked {
		asking.Go(func() {
			if _, err := c.CallThrough(ctx, via, to, question, 0); err == nil {
				found <- via
				cancel()
			}
		})
	}
	asking.Wait()
	close(found)
	via, isFound := <-found
	if isFound {
		c.foundRelay.Store(&via)
	}
	return via
}

// relays returns the relay that the core prefers, and a random other one. Either may be zero.
func (c *Adapter) relays(target swim.ID) (preferred, random swim.ID) {
	preferred, others := c.relaysFor(target)
	if len(others) > 0 {
		random = others[rand.IntN(len(others))]
	}
	return preferred, random
}

// relaysFor returns the members that can relay a call to a target: the one that the core prefers,
// which may be zero, and all others.
func (c *Adapter) relaysFor(target swim.ID) (preferred swim.ID, others []swim.ID) {
	c.loop.DoIfOpen(func() {
		if id, ok := c.loop.Core().PreferredRelay(); ok && id != target {
			preferred = id
		}
	})
	isTaken := func(id swim.ID) bool { return id == target || id == preferred }
	return preferred, slices.DeleteFunc(c.Members().Active(), isTaken)
}
