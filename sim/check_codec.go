package sim

import (
	"bytes"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// codecEvery is how many written packets there are for each one that is parsed again.
const codecEvery = 32

// sampleCodec checks some written packets: the parsed packet must be the same, except for
// what the wire cannot express, and must be written as the same bytes (S29).
func (o *oracle) sampleCodec(n *Node, p *swim.Packet[ID], data []byte) {
	if o.samples.packets++; o.samples.packets%codecEvery == 1 {
		o.checkCodec(n, p, data)
	}
}

func (o *oracle) checkCodec(n *Node, p *swim.Packet[ID], data []byte) {
	q := &o.samples.parsed
	if err := o.w.codec.Codec.Parse(data, q); err != nil {
		o.broken("S29", n, n.number, "wrote %v, which cannot be parsed: %v", p, err)
		return
	}
	if !sameContent(o.w.profile.Wire.expressed(p), q) {
		o.broken("S29", n, n.number, "wrote %v, read %v", p, q)
	}
	q.PadTo = p.PadTo
	again, err := o.w.codec.Codec.Append(o.samples.buf[:0], len(data), q)
	if err != nil || !bytes.Equal(again, data) {
		o.broken("S29", n, n.number, "wrote %v, read %v, wrote again %d of %d bytes: %v", p, q, len(again), len(data), err)
	}
	o.samples.buf = again
}

// sameContent reports whether two packets have the same content.
func sameContent(p, q *swim.Packet[ID]) bool {
	same := q.Header == p.Header && len(q.Payloads) == len(p.Payloads)
	at := 0
	for i := range p.Updates {
		u := &p.Updates[i]
		if !u.Sent {
			continue
		}
		same = same && at < len(q.Updates) && sameUpdate(u, &q.Updates[at])
		at++
	}
	return same && at == len(q.Updates)
}

// checkCanonical checks that a packet has only one encoding, apart from the padding of an
// announce (S29). So a packet cannot contain bytes that are ignored. This holds for
// packets of any origin.
func (o *oracle) checkCanonical(n *Node, data []byte) {
	if !o.w.Watch {
		return
	}
	if q := &o.samples.parsed; o.w.codec.Codec.Parse(data, q) == nil {
		o.checkWritten(n, q, data)
	}
}

// checkWritten checks that a parsed packet is written as the same bytes. The wire of foca
// may omit two zero counts, and may have the record of a leaving member anywhere among
// the updates.
func (o *oracle) checkWritten(n *Node, q *swim.Packet[ID], data []byte) {
	if q.Header.Message == swim.MessageAnnounce {
		q.PadTo = len(data)
	}
	for i := range q.Updates {
		q.Updates[i].Sent = false
	}
	again, err := o.w.codec.Codec.Append(o.samples.buf[:0], len(data)+2, q)
	same := q.Unknown > 0 || bytes.Equal(again, data)
	if o.w.profile.Wire == WireFoca {
		rest, longer := bytes.CutPrefix(again, data)
		same = same || q.Header.SrcState == swim.Left || longer && string(rest) == "\x00\x00"
	}
	if err != nil || !same {
		o.broken("S29", n, n.number, "read %d bytes as %v, but writes %d bytes for it (%v)", len(data), q, len(again), err)
	}
	o.samples.buf = again
}

// sameUpdate reports whether two updates are the same. The incarnation of a member that
// left does not count.
func sameUpdate(a, b *swim.Update[ID]) bool {
	return a.ID == b.ID && a.State == b.State && (a.Incarnation == b.Incarnation || a.State == swim.Left) &&
		a.Metadata == b.Metadata && slices.Equal(a.By, b.By)
}
