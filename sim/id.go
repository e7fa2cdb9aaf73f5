package sim

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// An ID is the identity of a node of a [World]. Node is its address. Life is its
// generation: it counts the identities at that address. An ID is 8 bytes, so clusters
// of 10,000 nodes fit into memory.
type ID struct {
	Node uint32
	Life uint32 // from 1; 0 stands for any identity of the address
}

// Addr returns the number of the node.
func (id ID) Addr() uint32 { return id.Node }

// Supersedes reports whether id is a later identity than older.
func (id ID) Supersedes(older ID) bool { return id.rank() > older.rank() }

// The lives from tiedLives to tiedLives+numTied tie in pairs, like two names with one counter. See [Plan.Ported].
const tiedLives, numTied = 500_000_000, 100_000

// rank returns the highest life that ties with that of id.
func (id ID) rank() uint32 {
	if id.Life-tiedLives < numTied {
		return id.Life | 1
	}
	return id.Life
}

// fixedLife is the life of an identity that cannot renew. See [FaultFixedIdentity].
const fixedLife = 900_000_000

// Renew returns the next identity. It returns false after the last one, and for the identity that
// [FaultFixedIdentity] gives to a node.
func (id ID) Renew() (ID, bool) {
	if id.Life+1 == 0 || id.Life == fixedLife {
		return id, false
	}
	return ID{id.Node, id.rank() + 1}, true
}

// RenewPast returns the identity that follows both id and a rival. See [swim.Identity].
func (id ID) RenewPast(rival ID) (next ID, ok bool) {
	id.Life = max(id.Life, rival.Life)
	return id.Renew()
}

// credible reports whether an identity is possible. Real nodes have few lives. The limit
// grows with time, so a node can always renew above an identity that was made up at the
// limit.
func (w *World) credible(id ID) bool { return uint64(id.Life) <= w.mostLives() }

func (w *World) mostLives() uint64 { return manyLives + uint64(w.now)/uint64(time.Millisecond) }

// manyLives is more than a node has in any run.
const manyLives = 1 << 30

// String returns the number of the node, with the life from the second on: "3", "3.2",
// "3.3".
func (id ID) String() string {
	if id.Life == 1 {
		return fmt.Sprint(id.Node)
	}
	return fmt.Sprintf("%d.%d", id.Node, id.Life)
}

// idSize is the size of an identity in a packet.
const idSize = 8

func appendID(b []byte, id ID) []byte {
	b = binary.BigEndian.AppendUint32(b, id.Node)
	return binary.BigEndian.AppendUint32(b, id.Life)
}

func parseID(data []byte) (id ID, n int, err error) {
	if len(data) < idSize {
		return ID{}, 0, swim.ErrMalformed
	}
	return ID{binary.BigEndian.Uint32(data), binary.BigEndian.Uint32(data[4:])}, idSize, nil
}

// longIDSizes are the sizes of identities on [WireLong]. The shortest is that of an IPv6 address
// with a port and a generation.
var longIDSizes = []int{26, 42, 58}

// longSize returns the size of an identity on [WireLong]. One that only stands for an address has
// no name, so it can be shorter than that of the member there.
func (id ID) longSize() int {
	if id.Life == 0 {
		return longIDSizes[0]
	}
	return longIDSizes[id.Node%uint32(len(longIDSizes))]
}

func appendLongID(b []byte, id ID) []byte {
	return append(appendID(b, id), make([]byte, id.longSize()-idSize)...)
}

func parseLongID(data []byte) (id ID, n int, err error) {
	id, _, err = parseID(data)
	if err != nil || len(data) < id.longSize() {
		return ID{}, 0, swim.ErrMalformed
	}
	return id, id.longSize(), nil
}
