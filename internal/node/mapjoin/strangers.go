package mapjoin

import (
	"context"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file has the questions and answers between members that have not joined each other.

// identityOfStranger asks a member that the node has not joined for the identity of its maps. It is
// missing if that member runs release 0.12.
func (j *Judge) identityOfStranger(ctx context.Context, at netip.AddrPort, member swim.ID) (replica.Identity, error) {
	answer, err := j.askStranger(ctx, at, member, replica.AskNoEntries())
	if err != nil {
		return replica.Identity{}, err
	}
	return replica.IdentityIn(answer)
}

// findConflict returns an entry of ours for which the cluster of a member has another value, or
// nil. It may return one beside an error.
func (j *Judge) findConflict(ctx context.Context, at netip.AddrPort, member swim.ID, theirs replica.Identity) (*replica.Entry, error) {
	var search *replica.ConflictSearch
	j.cfg.Maps.With(func(store *replica.Store) { search = store.NewConflictSearch(theirs) })
	for question := search.Next(); question != nil; question = search.Next() {
		answer, err := j.askStranger(ctx, at, member, question)
		if err == nil {
			j.cfg.Maps.With(func(*replica.Store) { err = search.Handle(answer) })
		}
		if err != nil {
			return search.Conflict(), err
		}
	}
	return search.Conflict(), nil
}

// strangerTime is how long a member of another cluster has for one answer.
const strangerTime = 3 * time.Second

func (j *Judge) askStranger(ctx context.Context, at netip.AddrPort, member swim.ID, question []byte) (answer []byte, err error) {
	streams := j.cfg.Streams
	if streams == nil {
		return nil, link.ErrMessage
	}
	ctx, cancel := context.WithTimeout(ctx, strangerTime)
	defer cancel()
	message := append(link.AppendMessage(nil, link.KindCompare, j.cfg.Self(), member), question...)
	err = streams.AskAddress(ctx, at, message, func(m link.Message) error {
		answer = m.Body
		return nil
	})
	return answer, err
}

// AnswerStranger answers a question that another node's Judge has sent on a stream. Its sender has
// passed the same checks as a member, and could read the maps by joining.
func (j *Judge) AnswerStranger(s *link.Stream, m link.Message) error {
	var answer []byte
	var err error
	j.cfg.Maps.With(func(store *replica.Store) {
		answer, err = store.AnswerStranger(j.cfg.Now(), m.Body)
	})
	if err != nil {
		return err
	}
	return s.WriteAll([]link.Message{{Kind: link.KindDone, From: m.To, To: m.From, Body: answer}})
}
