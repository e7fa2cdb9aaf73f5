package loop

import (
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/foca"
	"github.com/selkie-go/selkie/swim"
)

// A Wire is the packet format of a cluster. It has the values of the public type Wire.
type Wire uint8

// The packet formats.
const (
	Compact Wire = iota
	Foca
	FocaPostcard
)

// Foreign reports whether the format is one of foca's, which has no messages, metadata or maps.
func (w Wire) Foreign() bool { return w == Foca || w == FocaPostcard }

// ErrForeign is the error of features that foca's formats lack.
var ErrForeign = fmt.Errorf("selkie: %w on foca's wire", errors.ErrUnsupported)

// Codec returns the encoding of packets.
func (w Wire) Codec() swim.Codec[swim.ID] {
	switch w {
	case Foca:
		return foca.Bincode()
	case FocaPostcard:
		return foca.Postcard()
	}
	return swim.Compact()
}

// Generation returns the generation of a node that starts now.
func (w Wire) Generation(now time.Time) uint64 {
	if w.Foreign() {
		return uint64(max(now.Unix(), 1))
	}
	return uint64(max(now.UnixMilli(), 1))
}

// Credible reports whether an identity can be real: its generation is at most a century ahead of
// our clock. No clock is that wrong. A member whose generation is less far ahead can be followed
// by a later one.
func (w Wire) Credible(id swim.ID) bool {
	return id.Generation() <= w.Generation(time.Now().Add(Century))
}

const Century = 100 * 365 * 24 * time.Hour
