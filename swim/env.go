package swim

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// An env is what all parts of a core share: the settings, the timers, and the input that is being handled.
type env[ID any] struct {
	cfg    Config
	codec  Codec[ID]
	limits Limits // of the codec
	ids    canonical[ID]
	rnd    *rand.Rand
	timers timers
	stats  Stats `hash:"-"`

	rt  Runtime[ID] // nil between inputs
	now Instant     // it never goes backwards
	in  Packet[ID]  `hash:"-"` // if the input is a packet

	hadHandshake func(with ID, within time.Duration) bool // nil unless packets travel over connections
}

func newEnv[ID any](cfg Config, codec Codec[ID], rnd *rand.Rand) env[ID] {
	return env[ID]{cfg: cfg, codec: codec, limits: LimitsOf(codec), ids: canonical[ID]{codec: codec}, rnd: rnd}
}

// begin begins an input. Rule 10.1.
func (e *env[ID]) begin(rt Runtime[ID]) {
	if e.rt != nil {
		panic("swim: a Core was called from inside its own Runtime or BroadcastHandler; collect what it asks for, and call it again afterwards")
	}
	e.rt = rt
	e.now = max(e.now, rt.Now())
}

// end ends an input, also if the owner's code panicked in it.
func (e *env[ID]) end() {
	defer func() { e.rt = nil }()
	e.submitTimers()
}

// drop counts the reason and returns it as an error. Rule 9.7.
func (e *env[ID]) drop(d Drop) error {
	e.stats.Drops[d]++
	return d
}

// maxPayload returns the bytes of the largest payload that fits into a packet.
func (e *env[ID]) maxPayload() int { return e.cfg.MaxPacket - e.codec.MaxHeader() }

// checkPayload returns an error if no packet can carry a payload.
func (e *env[ID]) checkPayload(item []byte) error {
	switch {
	case len(item) == 0:
		return ErrEmpty
	case len(item) > e.maxPayload():
		return fmt.Errorf("%w: %d bytes, at most %d", ErrTooBig, len(item), e.maxPayload())
	}
	return nil
}

// answerRoom returns how large an answer may be. A sender that never answered us may
// have a false address, so it gets no more bytes than it sent. Rule 9.3.
func (e *env[ID]) answerRoom(r *record[ID], size int) int {
	if r.isVerified() {
		return e.cfg.MaxPacket
	}
	return min(size, e.cfg.MaxPacket)
}
