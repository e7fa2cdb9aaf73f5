package sim

import "github.com/selkie-go/selkie/swim"

// A checkedCodec is the codec of a world. It passes each packet that a node reads or
// writes to the checks.
type checkedCodec struct {
	swim.Codec[ID]
	w *World
}

// Append implements [swim.Codec].
func (t *checkedCodec) Append(b []byte, room int, p *swim.Packet[ID]) ([]byte, error) {
	carried := p
	if c := t.w.Carries; c != nil && !c(p.Header.Message) {
		without := *p
		without.Updates = nil
		carried = &without
	}
	out, err := t.Codec.Append(b, room, carried)
	if n := t.w.current; err == nil && n != nil && !isForItself(n, &p.Header) {
		t.w.reporter.wrote(n, p)
		t.w.show(n, p, true)
		if t.w.Watch {
			t.w.oracle.wrote(n, p)
			t.w.oracle.sampleCodec(n, p, out[len(b):])
		}
	}
	return out, err
}

// isForItself reports whether a core writes the answer to its own announce. It only measures that,
// and does not send it (rule 9.3).
func isForItself(n *Node, h *swim.Header[ID]) bool {
	return h.Message == swim.MessageTurnUndead && h.Dst == n.core.Self().ID
}

// Parse implements [swim.Codec].
func (t *checkedCodec) Parse(data []byte, p *swim.Packet[ID]) error {
	err := t.Codec.Parse(data, p)
	n := t.w.current
	if err == nil && n != nil {
		t.w.show(n, p, false)
	}
	if n != nil && t.w.Watch {
		if err == nil {
			t.w.oracle.read(n, p)
		} else {
			t.w.oracle.unreadable(n)
		}
	}
	return err
}

// show calls the functions of OnPacket.
func (w *World) show(n *Node, p *swim.Packet[ID], wrote bool) {
	for _, f := range w.onPacket {
		f(n, p, wrote)
	}
}

// Limits implements [swim.Narrow].
func (t *checkedCodec) Limits() swim.Limits { return swim.LimitsOf(t.Codec) }
