package selkie

import (
	"context"
	"errors"
	"iter"
)

// A Message is a payload that another member sent with [Node.Send], [Node.Request] or
// [Node.Broadcast]. The owner may keep and change it.
type Message struct {
	Kind MessageKind
	// From is the sender, or with [WireFoca] the member that passed a broadcast on.
	From    ID
	Payload []byte

	request *request // nil if it is none
}

// A MessageKind is the way in which a message was sent.
type MessageKind uint8

// The kinds of messages.
const (
	KindDirect    MessageKind = iota // with [Node.Send]
	KindBroadcast                    // with [Node.Broadcast]
	KindRequest                      // with [Node.Request]: the sender waits for [Message.Respond]
)

// String returns the kind in a word.
func (k MessageKind) String() string {
	switch k {
	case KindDirect:
		return "direct"
	case KindBroadcast:
		return "broadcast"
	case KindRequest:
		return "request"
	}
	return "unknown"
}

// Receive returns the messages of other members, each once. It ends with the context, and when the
// node is closed. Several goroutines may receive: each message goes to one of them.
//
// Up to [Config.EventBuffer] broadcasts wait until they are received, and as many other messages with
// at most 16 MiB, half of it from one member. Others are dropped and counted in [Stats], and the
// sender of a message or request gets an error. Before the first call of Receive, messages and
// requests are refused, and broadcasts wait.
func (n *Node) Receive(ctx context.Context) iter.Seq[Message] {
	return func(yield func(Message) bool) {
		for {
			m, ok := n.deliveries.waiting.next(ctx.Done(), n.ctx.Done())
			if !ok || !yield(m) {
				return
			}
		}
	}
}

var (
	errNoRequest = errors.New("selkie: only a request has an answer")
	errAnswered  = errors.New("selkie: the request was answered before")
)

// A request has what is needed to answer it.
type request struct {
	*deliveries
	from       ID
	number     uint64
	isAnswered bool // the loop uses it
}

// Respond answers a request. Any goroutine may call it, also long after the message was received. The
// answer is kept for a minute, because it may get lost on its way.
//
// It returns an error if the message is no request or was answered before, if the node is closed, or
// if the answer has more than [Config.MaxMessage] bytes, which is [swim.ErrTooBig].
func (m Message) Respond(answer []byte) error { return m.request.respond(answerGiven, answer) }

// Refuse answers a request with the reason why it has no answer. [Node.Request] returns an error with
// the reason there. Otherwise it is as Respond.
func (m Message) Refuse(reason string) error { return m.request.respond(answerRefused, []byte(reason)) }

// An answer of the owner has one of these before it.
const (
	answerGiven = iota
	answerRefused
)

func (r *request) respond(kind byte, answer []byte) error {
	if r == nil {
		return errNoRequest
	}
	return r.try(func() error {
		most := r.maxMessage
		if r.requests.streams == nil {
			most = min(most, r.requests.room()-outcomeSize-1)
		}
		switch {
		case r.isAnswered:
			return errAnswered
		case len(answer) > most:
			return &sizeError{"the answer has", len(answer), most}
		}
		r.isAnswered = true
		r.answer(r.from, r.number, append([]byte{kind}, answer...))
		return nil
	})
}

// readAnswer reads an answer of another node.
func readAnswer(from ID, b []byte) ([]byte, error) {
	switch {
	case len(b) == 0:
	case b[0] == answerGiven:
		return b[1:], nil
	case b[0] == answerRefused:
		return nil, &refusedError{from, string(b[1:]), nil}
	}
	return nil, errMessage
}
