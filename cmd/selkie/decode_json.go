package main

import (
	"encoding/hex"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/frame"
)

// A decoded is a packet in JSON.
type decoded struct {
	Bytes    int              `json:"bytes"`
	Frame    *decodedFrame    `json:"frame,omitempty"`
	Message  string           `json:"message"`
	Number   *uint32          `json:"number,omitempty"`
	From     decodedMember    `json:"from"`
	To       decodedID        `json:"to"`
	About    *decodedID       `json:"about,omitempty"`
	AtMost   *uint64          `json:"about_incarnation,omitempty"`
	Nack     float64          `json:"nack_after_seconds,omitempty"`
	Page     uint32           `json:"page,omitempty"`
	Updates  []decodedMember  `json:"updates"`
	Payloads []decodedPayload `json:"payloads"`
	Unknown  int              `json:"unknown_fields"`
}

type decodedFrame struct {
	Cluster string `json:"cluster"`
	Bytes   int    `json:"bytes"`
}

type decodedID struct {
	Addr       string `json:"addr"`
	Generation uint64 `json:"generation"`
}

type decodedMember struct {
	decodedID
	State            string      `json:"state"`
	Incarnation      uint64      `json:"incarnation"`
	Metadata         uint64      `json:"metadata_version,omitempty"`
	By               []decodedID `json:"by,omitempty"`
	RemainingSeconds float64     `json:"remaining_seconds,omitempty"`
}

type decodedPayload struct {
	Bytes int    `json:"bytes"`
	Hex   string `json:"hex"`
}

// decodedOf returns the output of 'decode -o json' for a packet of size bytes that came in a
// datagram.
func decodedOf(p *swim.Packet[swim.ID], datagram []byte, size int, wire selkie.Wire) *decoded {
	d := &decoded{Bytes: size}
	d.fill(p)
	switch {
	case wire.Foreign():
		if p.Header.Message == swim.MessageTurnUndead { // foca's names no member
			d.About = nil
			d.AtMost = nil
		}
	case isFramed(datagram):
		d.Bytes = len(datagram)
		d.Frame = &decodedFrame{Cluster: hex.EncodeToString(datagram[1:5]), Bytes: frame.Overhead}
	}
	return d
}

func (d *decoded) fill(p *swim.Packet[swim.ID]) {
	h := p.Header
	d.Message, d.To, d.Unknown = h.Message.String(), decodeID(h.Dst), p.Unknown
	d.From = decodeMember(swim.Member[swim.ID]{ID: h.Src, Incarnation: h.SrcIncarnation, State: h.SrcState, Metadata: h.SrcMetadata})
	if h.Message.HasNumber() {
		d.Number = &h.Number
	}
	if h.Message.HasAbout() {
		d.About = new(decodeID(h.About))
	}
	if h.Message == swim.MessageTurnUndead {
		d.AtMost = new(uint64(h.AboutIncarnation))
	}
	d.Nack = float64(h.NackAfter) / 1000
	d.Page = h.Page
	d.Updates = []decodedMember{}
	d.Payloads = []decodedPayload{}
	for _, u := range p.Updates {
		m := decodeMember(u.Member)
		for _, by := range u.By {
			m.By = append(m.By, decodeID(by))
		}
		m.RemainingSeconds = float64(u.Remaining) / 1000
		d.Updates = append(d.Updates, m)
	}
	for _, payload := range p.Payloads {
		d.Payloads = append(d.Payloads, decodedPayload{len(payload), hex.EncodeToString(payload)})
	}
}

func decodeID(id swim.ID) decodedID { return decodedID{id.Addr().String(), id.Generation()} }

func decodeMember(m swim.Member[swim.ID]) decodedMember {
	return decodedMember{decodedID: decodeID(m.ID), State: m.State.String(), Incarnation: uint64(m.Incarnation), Metadata: m.Metadata}
}
