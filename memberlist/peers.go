package memberlist

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/selkie-go/selkie/mlwire"
	"github.com/selkie-go/selkie/swim"
)

// A target is the receiver of a datagram or stream.
type target struct {
	Address
	understands uint8 // the highest version of the protocol; 0 if it is not known
}

// A peer has the fields of a member that the wire has and the core's record lacks.
type peer struct {
	mlwire.Member // as it came, with the highest incarnation that was heard

	id     identity
	alive  []byte // its last alive message
	node   *Node  // for the program; it is never written, and is replaced only if a field changes
	target target

	since      swim.Instant // when its state last changed
	lastAck    swim.Instant
	portTested bool
	missesAck  bool          // a probe was answered only over a stream, and no ack has come since
	lag        time.Duration // the round trip of its latest ack, however late that was
	noticed    swim.Instant  // when a notice that it is suspected last came with a ping

	wantedConfirmations int    // when it was last suspected
	refutedAt           uint32 // the incarnation of a refutation that has not counted, see keepRefutation
	isLoneVerdict       bool   // it was last declared dead for its silence, and nobody else had accused it

	deadSince            swim.Instant   // of a dead message that it has neither refuted nor answered; 0 if there is none
	began, doubted       swim.Instant   // when we learnt of this life or joined ourselves, and last doubted its end
	pingedUs             swim.Instant   // when it last pinged us by name, although it is gone
	claim                *mlwire.Member // the latest process with its name and another address
	listed               *mlwire.Member // the latest claim that came with a push/pull, and so from our cluster
	isJudged, isClaimDue bool           // there is a task for these

	comeback   *comeback // nil unless an alive message waits for its answer
	isRetryDue bool      // there is a task that asks it again
}

// describe takes a copy of an alive message.
func (p *peer) describe(m *mlwire.Member) {
	if p.node == nil || !p.isDescribedBy(m) {
		p.node = nodeOf(m)
	}
	p.Member = cloneMember(m)
	p.alive = (&mlwire.Message{Kind: mlwire.Alive, Member: *m}).Append(make([]byte, 0, 80+len(m.Name)+len(m.Meta)))
	p.target = target{p.node.FullAddress(), p.node.PMax}
}

func (p *peer) isActive() bool { return p.State == int(StateAlive) }

func (p *peer) isAt(ip net.IP, port uint16) bool { return isAt(&p.Member, ip, port) }

func isAt(m *mlwire.Member, ip net.IP, port uint16) bool { return ip.Equal(m.Addr) && port == m.Port }

// isDescribedBy reports whether a message differs from the peer in its incarnation at most.
func (p *peer) isDescribedBy(m *mlwire.Member) bool {
	return p.isAt(m.Addr, m.Port) && bytes.Equal(p.Meta, m.Meta) && bytes.Equal(p.Vsn, m.Vsn)
}

func (p *peer) record(state swim.State) update {
	return update{Member: swim.Member[identity]{ID: p.id, Incarnation: swim.Incarnation(p.Incarnation), State: state}}
}

// accusation returns a suspect or dead message about the peer.
func (p *peer) accusation(kind mlwire.Kind, from string) []byte {
	return (&mlwire.Message{Kind: kind, Member: p.Member, From: from}).Append(nil)
}

// peers has a peer for each member that the core knows.
type peers struct {
	byName map[string]*peer
	active []*peer // nil after a change
	turn   int     // the place in active of the next receiver
	swept  int     // how many there were after the last sweep
}

func (ps *peers) setState(p *peer, state NodeStateType, now swim.Instant) {
	p.State, p.since, ps.active = int(state), now, nil
}

// allActive returns the peers that are alive or suspect.
func (ps *peers) allActive() []*peer {
	if ps.active == nil {
		ps.active = []*peer{}
		for _, p := range ps.byName {
			if p.isActive() {
				ps.active = append(ps.active, p)
			}
		}
		ps.turn = len(ps.active)
	}
	return ps.active
}

// upNext returns up to n active peers whose turn it is. Turns come in rounds of random order. A message is sent
// only a few times, and so reaches more peers than with receivers that are drawn anew.
func (ps *peers) upNext(n int) (some []target) {
	all := ps.allActive()
	if n = min(n, len(all)); ps.turn+n > len(all) {
		rand.Shuffle(ps.turn, func(i, k int) { all[i], all[k] = all[k], all[i] })
		all = slices.Concat(all[ps.turn:], all[:ps.turn]) // those that still wait stay ahead
		ps.active, ps.turn = all, 0
	}
	for _, p := range all[ps.turn : ps.turn+n] {
		some = append(some, p.target)
	}
	return some
}

// nextInTurn is upNext, and ends the turn of these peers.
func (ps *peers) nextInTurn(n int) []target {
	some := ps.upNext(n)
	ps.turn += len(some)
	return some
}

// sweep removes the peers that the core has forgotten, each time that their number has doubled.
func (ps *peers) sweep(core *swim.Core[identity, string]) {
	if len(ps.byName) <= 2*ps.swept {
		return
	}
	maps.DeleteFunc(ps.byName, func(name string, _ *peer) bool {
		_, known := core.Member(name)
		return !known
	})
	ps.swept = len(ps.byName)
}
