package joining

import (
	"encoding/binary"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/sketch"
	"github.com/selkie-go/selkie/swim"
)

// A memberList has the members that a node vouches for, in any order. Each is encoded as
//
//	identity | incarnation uvarint | version of the metadata uvarint
type memberList []swim.Member[swim.ID]

// listOf returns the node itself, and the active members that it does not doubt.
func listOf(core Records) memberList {
	doubted := make(map[swim.ID]bool)
	for m := range core.Doubted() {
		doubted[m.ID] = true
	}
	list := append(make(memberList, 0, core.NumActive()+1), core.Self())
	for m := range core.Active() {
		if !doubted[m.ID] {
			list = append(list, m)
		}
	}
	return list
}

// checksum sums up the identities and the versions of their metadata. Incarnations are left out,
// because a refutation does not change who is a member.
func (l memberList) checksum() (sum uint64) {
	buffer := make([]byte, 0, link.MaxHeader)
	for _, m := range l {
		sum += sketch.Key{}.Symbol(binary.AppendUvarint(link.AppendID(buffer, m.ID), m.Metadata))
	}
	return sum
}

func (l memberList) encode() (b []byte) {
	for _, m := range l {
		b = link.AppendID(b, m.ID)
		b = binary.AppendUvarint(b, uint64(m.Incarnation))
		b = binary.AppendUvarint(b, m.Metadata)
	}
	return b
}

// readList reads a list, whose members count as alive.
func readList(b []byte) (list memberList, err error) {
	for len(b) > 0 {
		id, rest, ok := link.ReadID(b)
		if !ok {
			return nil, link.ErrMessage
		}
		incarnation, size := binary.Uvarint(rest)
		if size <= 0 {
			return nil, link.ErrMessage
		}
		rest = rest[size:]
		metadata, size := binary.Uvarint(rest)
		if size <= 0 {
			return nil, link.ErrMessage
		}
		b = rest[size:]
		list = append(list, swim.Member[swim.ID]{ID: id, State: swim.Alive, Incarnation: swim.Incarnation(incarnation), Metadata: metadata})
	}
	return list, nil
}
