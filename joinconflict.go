package selkie

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/insight"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/replica"
)

// This file keeps an operator's join from overwriting values with those of another cluster (rule K4
// of replication). Agents restore their maps without being told to, so the operator may not know
// that both sides have some.

// joinUnlessConflict is like [Node.Join], but does not join a cluster whose maps conflict with ours.
func (n *Node) joinUnlessConflict(ctx context.Context, seeds []string) error {
	if n.wire.Foreign() || n.maps.replicated.Status().Usage == (replica.Usage{}) {
		return n.join(ctx, seeds, nil)
	}
	return n.join(ctx, seeds, n.refuseConflict)
}

// refuseConflict returns a [*insight.ConflictError] if a join with a member could overwrite a value.
func (n *Node) refuseConflict(ctx context.Context, at netip.AddrPort, member ID) error {
	conflict, err := n.findConflict(ctx, at, member)
	switch {
	case conflict != nil:
		return &insight.ConflictError{Advice: conflictAdvice, Reason: fmt.Sprintf(
			"%v disagrees with this agent about the key %q of the map %q, "+
				"and nothing shows that the two are of one cluster", at, conflict.Key, conflict.Map)}
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case n.maps.wereSaved && n.maps.storage.IsImplicit():
		return &insight.ConflictError{Advice: comparisonAdvice, Reason: fmt.Sprintf(
			"the maps that this agent has restored cannot be compared with those of %v", at)}
	}
	// A node that has restored nothing unasked must still be able to join a member of release 0.11.
	n.loop.Log().Warn("joining a member whose maps cannot be compared with ours", "member", at, "error", err)
	return nil
}

const (
	conflictAdvice = `The agent has not joined that member, because the later write of each key would win.
To discard the maps of one side, stop its agents, and delete the file 'maps' in the directory of each. 'selkie info' names it.
To merge the maps, use 'selkie join --force'.`

	comparisonAdvice = `The agent has not joined that member, which runs an earlier release, accepts no connections or is too busy.
If the maps of both sides belong together, use 'selkie join --force'.
To discard those of this agent, stop it, and delete the file 'maps' in the directory that 'selkie info' names.`
)

// findConflict returns an entry of ours for which the cluster of a member has another value, or
// nil.
func (n *Node) findConflict(ctx context.Context, at netip.AddrPort, member ID) (*replica.Entry, error) {
	var search *replica.ConflictSearch
	n.maps.replicated.With(func(store *replica.Store) {
		if !store.IsDoubted() { // An inquiry judges doubted entries before they mix with any others.
			search = store.NewConflictSearch()
		}
	})
	if search == nil {
		return nil, nil
	}
	for question := search.Next(); question != nil; question = search.Next() {
		answer, err := n.askStranger(ctx, at, member, question)
		if err == nil {
			n.maps.replicated.With(func(*replica.Store) { err = search.Handle(answer) })
		}
		if err != nil {
			return search.Conflict(), err
		}
	}
	return search.Conflict(), nil
}

// strangerTime is how long a member of another cluster has for one answer.
const strangerTime = 3 * time.Second

func (n *Node) askStranger(ctx context.Context, at netip.AddrPort, member ID, question []byte) (answer []byte, err error) {
	streams := n.client.Streams()
	if streams == nil {
		return nil, link.ErrMessage
	}
	ctx, cancel := context.WithTimeout(ctx, strangerTime)
	defer cancel()
	message := append(link.AppendMessage(nil, link.KindCompare, n.Self().ID, member), question...)
	err = streams.AskAddress(ctx, at, message, func(m link.Message) error {
		answer = m.Body
		return nil
	})
	return answer, err
}

// answerStranger answers a question of askStranger. Its sender has passed the same checks as a
// member, and could read the maps by joining.
func (n *Node) answerStranger(s *link.Stream, m link.Message) error {
	var answer []byte
	var err error
	n.maps.replicated.With(func(store *replica.Store) {
		answer, err = store.AnswerStranger(n.maps.now(), m.Body)
	})
	if err != nil {
		return err
	}
	return s.WriteAll(answersTo(m, m.To, nil, answer))
}
