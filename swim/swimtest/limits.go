package swimtest

import (
	"bytes"
	"slices"

	"github.com/selkie-go/selkie/swim"
)

// isSent reports whether a core sends the message in a format with these limits.
func isSent(m swim.Message, limits swim.Limits) bool {
	switch m {
	case swim.MessageNack:
		return !limits.Anonymous
	case swim.MessageSync, swim.MessageDiff, swim.MessageRecords, swim.MessageState:
		return !limits.Unsynced
	default:
		return m.Valid()
	}
}

// confine removes from a packet what a core never gives to a codec with these limits.
func confine[ID comparable](p *swim.Packet[ID], limits swim.Limits) {
	h := &p.Header
	h.Number = min(h.Number, limits.Number)
	h.SrcIncarnation = min(h.SrcIncarnation, limits.Incarnation)
	h.AboutIncarnation = min(h.AboutIncarnation, limits.Incarnation)
	for i := range p.Updates {
		p.Updates[i].Incarnation = min(p.Updates[i].Incarnation, limits.Incarnation)
	}
	if limits.Unsynced {
		h.Digest = swim.Digest{}
		h.StateDigest = 0
	}
	if limits.Anonymous {
		h.NackAfter = 0
	}
	if limits.Terse {
		// Such a format uses an update about the sender to say that the sender has left.
		p.Updates = slices.DeleteFunc(p.Updates, func(u swim.Update[ID]) bool { return u.ID == h.Src })
		if !h.Message.HasUpdates() {
			h.SrcState = swim.Alive
		}
	}
}

// expected returns the packet that was sent, with those losses of got that the limits allow.
func (l laws[ID]) expected(sent, got *swim.Packet[ID]) *swim.Packet[ID] {
	want := *sent
	h, terse := &want.Header, l.limits.Terse
	allow(l.limits.Unsynced, &h.Page, got.Header.Page, 0)
	allow(terse, &h.SrcMetadata, got.Header.SrcMetadata, 0)
	allow(terse && h.Message == swim.MessageAnnounce, &h.Anybody, got.Header.Anybody, true)
	if h.Message == swim.MessageTurnUndead {
		allow(terse, &h.About, got.Header.About, h.Dst)
		allow(terse, &h.AboutIncarnation, got.Header.AboutIncarnation, l.limits.Incarnation)
	}
	want.Updates = slices.Clone(sent.Updates)
	for i := range min(len(want.Updates), len(got.Updates)) {
		u, arrived := &want.Updates[i], &got.Updates[i]
		allow(terse, &u.Metadata, arrived.Metadata, 0)
		allow(terse, &u.Remaining, arrived.Remaining, 0)
		allow(terse && u.State == swim.Left, &u.State, arrived.State, swim.Down)
		if l.limits.Anonymous && len(arrived.By) == 0 {
			u.By = nil
		}
	}
	return &want
}

// allow accepts a substitute for the wanted value of a field, if the format lacks that field.
func allow[T comparable](lacks bool, want *T, got, substitute T) {
	if lacks && got == substitute {
		*want = substitute
	}
}

// isBareHeader reports whether got is the header of p alone, which a terse format may accept.
func (l laws[ID]) isBareHeader(p, got *swim.Packet[ID]) bool {
	bare := &swim.Packet[ID]{Header: p.Header}
	bare.Header.SrcState = swim.Alive // the update that says otherwise is cut off
	return l.limits.Terse && p.Header.Message.HasUpdates() && difference(l.expected(bare, got), got) == ""
}

// hasOtherForms reports whether a terse format may write p, which it read from data, as other
// bytes. A bare header gets its count of updates, and the update of a sender that has left may
// stand anywhere.
func (l laws[ID]) hasOtherForms(p *swim.Packet[ID], data, written []byte) bool {
	return l.limits.Terse && p.Header.SrcState == swim.Left || l.isBareHeader(p, p) && bytes.HasPrefix(written, data)
}
