package sim

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

// A party is one end of a sealed packet.
type party = sealed.Party[uint32]

func partyOf(id ID) party { return party{Addr: id.Node, Generation: uint64(id.Life)} }

// sealed reports whether packets are sealed.
func (w *World) sealed() bool { return w.profile.Wire == WireSealed }

// sealable leaves room in packets for the overhead of sealing. The result is still large
// enough for the core.
func sealable(cfg swim.Config) swim.Config {
	if cfg.MaxPacket == 0 {
		cfg.MaxPacket = cfg.WithDefaults().MaxPacket
	}
	if least := leastPacket(); cfg.MaxPacket >= least {
		cfg.MaxPacket = max(cfg.MaxPacket-sealed.Overhead, least)
	}
	return cfg
}

// added returns the overhead of the wire for each packet.
func (wire Wire) added() int {
	if wire == WireSealed {
		return sealed.Overhead
	}
	return 0
}

// A sealer seals and opens the packets of a process. It consists of the box that a real
// node uses, and of data for the checks.
type sealer struct {
	box       *sealed.Box[uint32]
	cluster   int
	keys      keyFile // that the process has read
	behind    bool    // a paused process must read its key file again
	now       int64   // time of the box; never decreases
	ids       []ID    // identities of the process at its current address
	count     uint64  // sealed packets
	moved     int     // how often the process changed its address
	startedAt swim.Instant
	older     []*sealer // senders of opened packets that are older than the process
	fresh     bool      // the first identity is new
	forger    bool      // belongs to a forger instead of a process
}

// newSealer returns the sealer of a process that has started or has moved to another
// address.
func newSealer(n *Node, id ID, moved int) *sealer {
	s := &sealer{cluster: n.clusterNumber(), keys: n.file, ids: []ID{id}, moved: moved, startedAt: n.world.now}
	s.box = n.world.newBox(s.time(n), n.clusterNumber(), n.file, newRNG(n.world.seed, "seal", uint64(n.number), uint64(n.epoch), uint64(moved)), func(p party) (addr, life bool) {
		same := func(id ID) bool { return partyOf(id) == p }
		return p.Addr == n.number || p.Addr == s.ids[0].Node, slices.ContainsFunc(s.ids, same)
	}, func(addr uint32) bool {
		_, known := n.core.Member(addr)
		return known
	})
	return s
}

func (w *World) newBox(now int64, cluster int, keys keyFile, rng *rng, ours func(party) (addr, life bool), knows func(uint32) bool) *sealed.Box[uint32] {
	box, err := sealed.New(now, sealed.Config[uint32]{
		Cluster: fmt.Sprint("cluster ", cluster),
		Keys:    w.secrets(keys),
		Random:  rng.fill,
		Parties: func(_ uint8, payload []byte) (from, to party, ok bool) {
			src, dst, ok := ends(payload)
			return partyOf(src), partyOf(dst), ok
		},
		Ours:  ours,
		Knows: knows,
	})
	if err != nil {
		panic(err) // the keys are valid
	}
	return box
}

// ends returns the sender and the receiver of a packet of [swim.Plain]. It does not check
// the rest of the packet.
func ends(data []byte) (src, dst ID, ok bool) {
	const kinds = 3 // version, message and state
	if len(data) < kinds+idSize {
		return src, dst, false
	}
	src, _, _ = parseID(data[kinds:])
	data = data[kinds+idSize:]
	_, n := binary.Uvarint(data)
	if n <= 0 {
		return src, dst, false
	}
	dst, _, err := parseID(data[n:])
	return src, dst, err == nil
}

// fill fills a slice with random bytes.
func (r *rng) fill(b []byte) {
	for len(b) > 0 {
		var word [8]byte
		binary.LittleEndian.PutUint64(word[:], r.src.Uint64())
		b = b[copy(b, word[:]):]
	}
}

// time returns the time for the box.
func (s *sealer) time(n *Node) int64 {
	s.now = max(s.now, int64(n.clock.at(n.world.now)))
	return s.now
}

// noteIdentity records the identity of the process. A process that moves to another
// address gets a new box, because it has a new socket there.
func (n *Node) noteIdentity(id ID) {
	switch s := n.sealer; {
	case id.Node != s.ids[0].Node:
		n.sealer = newSealer(n, id, s.moved+1)
	case id != s.ids[len(s.ids)-1]:
		s.ids = append(s.ids, id)
	}
}

// A sealedPacket describes a sealed packet for the checks. All copies of a packet
// share it.
type sealedPacket struct {
	by       *sealer
	plain    []byte // the content; nil for a challenge
	to       ID
	cluster  int
	key      int           // the number of its key
	count    uint64        // number of the packet at its sender
	sealedAt swim.Instant  // or, for a challenge, the time of the packet that it asks for
	edges    uint8         // how many packets in a row caused this one
	about    *sealedPacket // for a challenge, the packet that it asks for
	openedBy []*sealer     // processes that accepted it
}

// kind returns the kind of a packet that is not from a core.
func (l *sealedPacket) kind() string {
	if l != nil && l.plain == nil {
		return challengeText
	}
	return ""
}

// challengeText is the text of an event about a challenge.
const challengeText = "challenge"

// clear returns the content of a packet, for traces.
func (f *flight) clear() []byte {
	if f.sealed != nil && f.sealed.plain != nil {
		return f.sealed.plain
	}
	return f.data
}

// record returns a sealedPacket for a new packet.
func (s *sealer) record(w *World, to ID, f *flight, plain []byte) *sealedPacket {
	s.count++
	return &sealedPacket{by: s, plain: plain, to: to, cluster: s.cluster, key: s.keys[0], count: s.count, sealedAt: w.now, edges: f.edges}
}

// seal seals a packet of the core.
func (n *Node) seal(to ID, f *flight) {
	if src, _, ok := ends(f.data); ok {
		n.noteIdentity(src)
	}
	n.sealer.seal(n.world, n.sealer.time(n), to, f)
}

// seal seals a packet. The result is valid until the next call.
func (s *sealer) seal(w *World, now int64, to ID, f *flight) {
	f.sealed = s.record(w, to, f, slices.Clone(f.data))
	w.keyring.sealing = s.box.Seal(w.keyring.sealing[:0], now, partyOf(to), 0, f.data)
	f.data = w.keyring.sealing
}

// unseal opens an arriving packet, and sends a challenge if necessary. It returns the
// content, or nil.
func (n *Node) unseal(ev *queuedEvent) []byte {
	w, s := n.world, n.sealer
	var from [4]byte
	binary.BigEndian.PutUint32(from[:], ev.from.number)
	size := len(ev.data)
	o, err := s.box.Open(s.time(n), ev.data, from[:])
	fault, _ := err.(sealed.Fault)
	switch {
	case o.Resend:
		if w.Trace != nil {
			w.emit(Event{Node: n.number, Kind: EventReceive, Peer: ev.from.number, Data: ev.data, Cause: ev.cause, Text: challengeText})
		}
		n.sendAgain(ev, &o)
	case err != nil:
		w.oracle.checkRefusal(n, ev, fault)
		w.lose(ev.flight(), whyRefused(fault))
		if o.Reply != nil {
			w.oracle.checkChallenge(n, ev, size, len(o.Reply))
			n.send(ID{Node: ev.from.number}, flight{from: n, cause: w.step, data: o.Reply, sealed: s.challenge(ev.sealed)})
		}
	default:
		w.oracle.checkOpened(n, ev, o.Payload)
		return o.Payload
	}
	return nil
}

// sendAgain answers a challenge: it seals the packet again and sends it.
func (n *Node) sendAgain(ev *queuedEvent, o *sealed.Opened[uint32]) {
	w := n.world
	if !w.oracle.checkAnswer(n, ev) {
		return
	}
	w.oracle.coverage.hit(coverChallengeAnswered)
	to := ID{Node: o.To.Addr, Life: uint32(o.To.Generation)}
	f := flight{from: n, cause: w.step, data: o.Reply, edges: ev.sealed.about.edges}
	f.sealed = n.sealer.record(w, to, &f, ev.sealed.about.plain)
	n.send(to, f)
}

// challenge returns the sealedPacket of a challenge. It has the key and the age of the
// packet that it asks for.
func (s *sealer) challenge(about *sealedPacket) *sealedPacket {
	if about == nil { // a made-up packet
		return &sealedPacket{by: s, cluster: s.cluster}
	}
	return &sealedPacket{by: s, about: about, cluster: about.cluster, key: about.key, sealedAt: about.sealedAt}
}

// whyRefused returns the reason why a packet could not be opened.
func whyRefused(why sealed.Fault) string {
	if why == sealed.FaultCluster {
		return "other-cluster"
	}
	return why.String()
}
