package delivery

import (
	"encoding/binary"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/peer"
)

// A frame is a copy of a call, an outcome or a receipt, without its sender and receiver. In a
// datagram or a stream it is a message of its own. Pipes and detours carry batches of frames:
//
//	batch  number u64, which is 0 | length u8, introduction | frames
//	frame  kind u8 | number u64 | length uvarint | what follows the number or the introduction
type frame struct {
	kind   link.Kind
	number uint64
	// What follows is head and then rest, so that a payload need not be copied. A frame that was
	// read has no head.
	head, rest []byte
}

const (
	numberSize = 8
	// outcomeFrameSize is the size of a frame with an outcome and no answer.
	outcomeFrameSize = 1 + numberSize + 1 + 1
)

// isCall reports whether the messages of a kind have the header of a request.
func isCall(kind link.Kind) bool { return kind != link.KindDone && kind != link.KindReceipt }

// size returns about how many bytes a frame takes in a batch.
func (f frame) size() int { return outcomeFrameSize + len(f.head) + len(f.rest) }

func (f frame) appendTo(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, byte(f.kind)), f.number)
	b = binary.AppendUvarint(b, uint64(len(f.head)+len(f.rest)))
	return append(append(b, f.head...), f.rest...)
}

// frameOfMessage returns the frame of a message that is no batch. It points into the message.
func frameOfMessage(m link.Message) (f frame, ok bool) {
	f.kind = m.Kind
	if isCall(m.Kind) {
		f.number, _, f.rest, ok = peer.ReadRequest(m.Body)
		return f, ok
	}
	if len(m.Body) < numberSize {
		return f, false
	}
	f.number = binary.BigEndian.Uint64(m.Body)
	f.rest = m.Body[numberSize:]
	return f, true
}

// readBatch returns the encoded frames of a message, or false if it is no batch.
func readBatch(m link.Message) (frames []byte, ok bool) {
	_, _, frames, ok = peer.ReadRequest(m.Body)
	return frames, ok && m.Kind == link.KindBatch
}

// eachFrame passes encoded frames to take, until one is malformed or take fails. The frames point
// into b.
func eachFrame(b []byte, take func(frame) error) error {
	for len(b) > 0 {
		if len(b) < 1+numberSize {
			return link.ErrMessage
		}
		f := frame{kind: link.Kind(b[0]), number: binary.BigEndian.Uint64(b[1:])}
		b = b[1+numberSize:]
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return link.ErrMessage
		}
		f.rest = b[n:][:size]
		b = b[n:][size:]
		if err := take(f); err != nil {
			return err
		}
	}
	return nil
}
