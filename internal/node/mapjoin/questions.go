package mapjoin

import (
	"context"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/replica"
	"github.com/selkie-go/selkie/swim"
)

// This file has the questions and answers between members that have not joined each other. None of
// its functions runs on the loop.

// compare asks a member for its entries of our keys. It may return findings beside an error.
func (j *Judge) compare(ctx context.Context, at netip.AddrPort, member swim.ID) (search *replica.ConflictSearch, err error) {
	j.cfg.Maps.With(func(store *replica.Store) { search = store.NewConflictSearch() })
	for question := search.Next(); question != nil && err == nil; question = search.Next() {
		var answer []byte
		answer, err = j.askStranger(ctx, at, member, question)
		if err == nil {
			j.cfg.Maps.With(func(*replica.Store) { err = search.Handle(answer) })
		}
	}
	return search, err
}

// isEmpty reports whether a member says that it has no entries. Release 0.13 does not say.
func (j *Judge) isEmpty(ctx context.Context, at netip.AddrPort, member swim.ID) bool {
	answer, err := j.askStranger(ctx, at, member, replica.AskIfEmpty())
	return err == nil && replica.IsEmpty(answer)
}

// tellChoice tells a member that a join has decided to merge our maps with its own, in case it has
// moved and would keep us out. The message is a question without a body. If it is lost, the member
// decides by its own comparison.
func (j *Judge) tellChoice(at netip.AddrPort, member swim.ID) {
	_, err := j.askStranger(j.cfg.Loop.Context(), at, member, nil)
	j.cfg.Loop.LogDropped(err)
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
	if len(m.Body) == 0 {
		j.pass(m.From)
	} else {
		j.cfg.Maps.With(func(store *replica.Store) {
			answer, err = store.AnswerStranger(j.cfg.Now(), m.Body)
		})
	}
	if err != nil {
		return err
	}
	return s.WriteAll([]link.Message{{Kind: link.KindDone, From: m.To, To: m.From, Body: answer}})
}
