package link

import (
	"context"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// A Pipe is a stream on which both sides send messages whenever they like. It has no deadline. One
// goroutine may read while another writes.
type Pipe struct {
	streams *Streams
	held    *Held
	silence *time.Timer // The timer is nil unless CloseWhenSilent was called.
}

var errKeysChanged = fmt.Errorf("%w: the keys have changed", errBroken)

// OpenPipe opens a pipe to a member, sends a first message, and waits for one of the same kind,
// which it drops. The pipe outlives the context.
func (s *Streams) OpenPipe(ctx context.Context, to swim.ID, first []byte) (*Pipe, error) {
	held, answer, err := s.Hold(ctx, to, first)
	if err != nil {
		return nil, err
	}
	if answer.Kind != Kind(first[0]) {
		held.Close()
		return nil, errTooMany
	}
	return s.Pipe(held), nil
}

// Pipe turns a held stream into a pipe.
func (s *Streams) Pipe(held *Held) *Pipe {
	held.stream.allowance = 0
	held.stream.isPipe = true
	return &Pipe{streams: s, held: held}
}

// CloseWhenSilent closes the pipe once no byte has arrived for a time between idle and twice as
// long. Only the goroutine that reads may call it.
func (p *Pipe) CloseWhenSilent(idle time.Duration) {
	p.silence = time.AfterFunc(time.Hour, func() {
		if p.held.stream.hasHeard.Swap(false) {
			p.silence.Reset(idle)
		} else {
			p.Close()
		}
	})
	p.silence.Reset(idle)
}

// Read waits for the next message, which is valid until the next call. It fails once the keys have
// changed, because one of them may have been revoked.
func (p *Pipe) Read() (Message, error) {
	m, err := p.held.stream.read(p.streams.cfg.MaxMessage)
	if err == nil && !p.streams.HasKeysInUse(p.held) {
		err = errKeysChanged
	}
	if err != nil && p.silence != nil {
		p.silence.Stop()
	}
	return m, err
}

// IsSocket reports whether a socket carries the pipe. Only then are small writes known to return
// before the other side reads them.
func (p *Pipe) IsSocket() bool {
	_, isTCP := p.held.stream.conn.(tcpStream)
	return isTCP
}

// Write sends an encoded message. It fails once the keys have changed.
func (p *Pipe) Write(message []byte) error {
	if !p.streams.HasKeysInUse(p.held) {
		return errKeysChanged
	}
	return p.held.stream.write(message, nil, false)
}

// Close ends the pipe, and the calls that wait for it.
func (p *Pipe) Close() { p.held.Close() }
