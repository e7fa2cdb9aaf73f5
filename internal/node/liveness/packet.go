package liveness

import (
	"context"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/swim"
)

// An askFunc is Ask or AskOnce of [link.Streams].
type askFunc = func(context.Context, swim.ID, link.Question, func(link.Message) error) error

// exchangePacket sends a packet of the protocol over a stream, and runs receive on the loop for
// each packet that answers it. It waits for at most the timeout, so it must not be called on the
// loop.
func exchangePacket(env *loop.Env, ask askFunc, to swim.ID, question link.Question, timeout time.Duration, receive func(link.Packet)) error {
	ctx, cancel := context.WithTimeout(env.Context(), timeout)
	defer cancel()
	return ask(ctx, to, question, func(m link.Message) error {
		if m.Kind != link.KindPacket {
			return link.ErrMessage
		}
		return env.Do(func() { receive(link.ReadPacket(m.Body)) })
	})
}
