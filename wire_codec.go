package selkie

import (
	"errors"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/foca"
	"github.com/selkie-go/selkie/swim"
)

// A wireFormat is the packet format of a cluster. It has the values of the public type Wire.
type wireFormat uint8

// The packet formats.
const (
	wireCompact wireFormat = iota
	wireFoca
	wireFocaPostcard
)

// Foreign reports whether the format is one of foca's, which has no messages, metadata or maps.
func (w wireFormat) Foreign() bool { return w == wireFoca || w == wireFocaPostcard }

// errForeign is the error of features that foca's formats lack.
var errForeign = fmt.Errorf("selkie: %w on foca's wire", errors.ErrUnsupported)

// codec returns the encoding of packets.
func (w wireFormat) codec() swim.Codec[swim.ID] {
	switch w {
	case wireFoca:
		return foca.Bincode()
	case wireFocaPostcard:
		return foca.Postcard()
	}
	return swim.Compact()
}

// generation returns the generation of a node that starts now.
func (w wireFormat) generation(now time.Time) uint64 {
	if w.Foreign() {
		return uint64(max(now.Unix(), 1))
	}
	return uint64(max(now.UnixMilli(), 1))
}

// credible reports whether an identity can be real: its generation is at most a century ahead of
// our clock. No clock is that wrong. A member whose generation is less far ahead can be followed
// by a later one.
func (w wireFormat) credible(id ID) bool {
	return id.Generation() <= w.generation(time.Now().Add(century))
}

const century = 100 * 365 * 24 * time.Hour
