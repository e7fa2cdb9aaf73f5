package pathcheck

import (
	"context"
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/pathcheck/reach"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/swim"
)

// This file implements the witness, which tests the paths to another member at that member's
// request.

const (
	// maxServing is how many members are tried at the same time.
	maxServing = 16
	// A datagram that is never retried is sent this many times, in case of loss.
	copies = 3
)

var errBusy = errors.New("selkie: too many members are being tried")

// handleDatagram answers a question in the background. The loop calls it.
func (t *tester) handleDatagram(m link.Message) error {
	r := t.requests
	if !t.core.Reached(m.From) { // The sender's address may be forged.
		return peer.ErrNotMember
	}
	try, err := t.admit(m)
	if try == nil {
		return err
	}
	from := m.From
	t.env.Go(func() {
		answer, outcome := try(netip.Addr{})
		t.env.DoIfOpen(func() {
			r.Send(link.KindDone, from, answer)
			for i := 1; i < copies && outcome.Fails(); i++ { // After a failed dial, the member has no time left to ask again.
				r.Send(link.KindDone, from, answer)
			}
		})
	})
	return nil
}

// handleStream returns the answer to a question that came over a stream.
func (t *tester) handleStream(m link.Message, source netip.Addr) (link.Message, error) {
	var try func(netip.Addr) ([]byte, reach.Outcome)
	done := link.Message{Kind: link.KindDone, To: m.From}
	err := t.env.DoErr(func() (err error) {
		done.From = t.core.Self().ID
		try, err = t.admit(m)
		return err
	})
	if err == nil {
		done.Body, _ = try(source)
	}
	return done, err
}

// admit runs on the loop. It returns a function that tests the sender and gives the answer, which
// the caller must call.
func (t *tester) admit(m link.Message) (try func(source netip.Addr) ([]byte, reach.Outcome), err error) {
	from := m.From
	self := t.core.Self()
	q, ok := reach.ReadQuestion(m.Body)
	switch {
	case !ok || !self.Active():
		return nil, link.ErrMessage
	case len(t.serving) == maxServing || slices.Contains(t.serving, from):
		return nil, errBusy
	}
	t.serving = append(t.serving, from)
	t.sendToken(from, q.Token)
	return func(source netip.Addr) ([]byte, reach.Outcome) {
		answer := reach.Answer{Seen: source}
		if q.Dial {
			c := t.dial(self.ID, from.Addr().AddrPort(), from)
			answer.Dial = c.outcome
			answer.Generation = c.member.Generation()
		}
		t.env.DoIfOpen(func() {
			t.serving = slices.DeleteFunc(t.serving, func(id swim.ID) bool { return id == from })
			if q.Complains && (answer.Dial == reach.Works || t.core.Reached(from)) {
				t.suspect(from)
			}
		})
		return answer.Append(binary.BigEndian.AppendUint64(nil, q.Number)), answer.Dial
	}, nil
}

// sendToken sends datagrams to a member. They come from other ports if possible, because a firewall
// that tracks connections would admit datagrams from our usual port as replies. The loop calls it.
func (t *tester) sendToken(to swim.ID, token uint64) {
	r, body := t.requests, binary.BigEndian.AppendUint64(nil, token)
	for range copies {
		if t.apart == nil {
			r.Send(link.KindPong, to, body)
			continue
		}
		datagram := r.Datagrams().Wrap(to, link.ChannelMessages, append(link.AppendMessage(nil, link.KindPong, t.core.Self().ID, to), body...))
		t.env.Go(func() {
			ctx, cancel := context.WithTimeout(t.env.Context(), time.Second)
			defer cancel()
			t.apart.Refused(ctx, datagram, to.Addr().AddrPort())
		})
	}
}
