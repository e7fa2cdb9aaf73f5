package joining

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
)

// This file asks a member for its list or for missing tags, and answers those questions (rules J5
// and J6).
//
//	question  forList u8 | the checksum of the caller's list u64
//	answer    a [memberList], or nothing if its checksum is the same
//
//	question  forTags u8 | a want of package metadata
//	answer    entries of package metadata

// These are the first bytes of the questions. Packages replication and absence use other values.
const (
	forList = 8
	forTags = 9
)

var (
	errListTooLong = errors.New("the member list does not fit into an answer")
	errTooMany     = errors.New("the core has not admitted all new members yet")
)

// IsQuestion reports whether a call is for [Tracker.Answer].
func IsQuestion(call []byte) bool { return len(call) > 0 && (call[0] == forList || call[0] == forTags) }

// Answer answers a question of a member that is joining. The loop must not call it.
func (r *Tracker) Answer(question []byte) ([]byte, error) {
	if question[0] == forTags {
		return r.cfg.Metadata.AnswerInOne(question[1:])
	}
	if len(question) < 1+8 {
		return nil, link.ErrMessage
	}
	var ours memberList
	err := r.env.DoQuietly(func() error {
		ours = listOf(r.core)
		return nil
	})
	if err != nil || ours.checksum() == binary.BigEndian.Uint64(question[1:]) {
		return nil, err
	}
	answer := ours.encode()
	if len(answer) > int(r.maxList.Load()) {
		return nil, errListTooLong
	}
	return answer, nil
}

// ask sends a question of the machine, and later gives it the outcome. The loop calls it.
func (r *Tracker) ask(q Question) {
	var question []byte
	fetch := r.fetchList
	if q.ForTags {
		question = r.cfg.Metadata.AppendWant([]byte{forTags})
		fetch = r.fetchTags
	} else {
		question = binary.BigEndian.AppendUint64([]byte{forList}, listOf(r.core).checksum())
	}
	r.env.Go(func() {
		err := fetch(r.env.Context(), q.To, question)
		r.env.LogDropped(err)
		r.env.DoIfOpen(func() { r.machine.NoteAnswer(q, err == nil, r.env.Clock()) })
	})
}

// fetchTags returns nil once the node has taken what a member gives of the tags that it lacks.
func (r *Tracker) fetchTags(ctx context.Context, from swim.ID, question []byte) error {
	entries, err := r.cfg.Call(ctx, from, question, 0)
	switch {
	case errors.Is(err, r.cfg.Refused): // The member is there, and has nothing to give.
		return nil
	case err != nil:
		return err
	}
	return r.cfg.Metadata.TakeItems(entries)
}

// fetchList returns nil once the node has all members of another one's list. If that member does
// not send its list, the core compares the two.
func (r *Tracker) fetchList(ctx context.Context, from swim.ID, question []byte) error {
	answer, err := r.cfg.Call(ctx, from, question, 0)
	switch {
	case errors.Is(err, r.cfg.Refused):
		return r.compareLists(ctx, from)
	case err != nil:
		return err
	}
	theirs, err := readList(answer)
	if err != nil {
		return err
	}
	return r.env.DoErr(func() error { return r.takeList(theirs) })
}

// compareLists returns nil if a comparison finds that the node lacks none of another one's members.
// Otherwise it brings those members, and the next comparison can succeed.
func (r *Tracker) compareLists(ctx context.Context, with swim.ID) error {
	l := r.cfg.Loop
	err := l.DoErr(func() error { return l.Core().Sync(with, l.Outbox()) })
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.AnswerTime(with))
	defer cancel()
	return l.Await(ctx, func() bool { return l.Core().Synced(with) })
}

// takeList gives the core the members and versions that it lacks.
func (r *Tracker) takeList(theirs memberList) error {
	core := r.cfg.Loop.Core()
	refused := core.Stats().Drops[swim.DropNewRate]
	self := core.Self().ID.Addr()
	for _, m := range theirs {
		known, _ := core.Member(m.ID.Addr())
		if m.ID.Addr() != self && (known.ID != m.ID || known.Metadata < m.Metadata || !known.Active()) {
			r.env.LogDropped(core.HandleUpdate(swim.Update[swim.ID]{Member: m}, r.cfg.Loop.Outbox()))
		}
	}
	if core.Stats().Drops[swim.DropNewRate] > refused {
		return errTooMany
	}
	return nil
}
