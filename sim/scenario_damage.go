package sim

import (
	"errors"
	"math"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// Single bits flip in packets. A checksum drops the packets at first, and is missing
// later: then false updates spread. A single flipped bit in gossip without a checksum
// once took a storage service down for eight hours.
var bitflip = script{
	name:    "bitflip",
	text:    "Bits of packets flip. With a checksum nothing happens (S23, L2). Without one the cluster heals by itself some time later (L10), and is quiet (L8).",
	profile: LAN.with(func(c *swim.Config) { c.ForgetAfter = 10 * time.Minute }),
	steps: func(w *scenarioWorld) {
		w.form(12)
		_, before := w.traffic(2 * time.Minute)
		heard := w.countNotifications(nil, nil)
		flips := w.Impair("flips", nil, nil, Link{Flip: 0.01})
		w.Run(5 * time.Minute)
		w.check("L2", heard.downs == 0, "%d downs, the last: %s", heard.downs, heard.last)
		w.check("S23", heard.ups+heard.renames == 0, "%d made-up members were reported up", heard.ups+heard.renames)
		w.Unchecked = true
		w.Run(5 * time.Minute)
		flips.End()
		w.Unchecked = false
		w.Run(12 * time.Minute) // until made-up members are forgotten
		w.mustAgree("L10", 15*time.Minute)
		w.oracle.trustAgain()
		_, after := w.traffic(2 * time.Minute)
		w.check("L8", after <= 1.2*before, "each member sends %.0f bytes in a second, was %.0f", after, before)
	},
}

// A record spreads that some members refuse. The refusal must not harm them, and the
// others must not spread records that cannot be parsed. A starting node receives the
// record too.
var poisonRecord = script{
	name:    "poison-record",
	text:    "Records spread that some or all members refuse, also to starting nodes. A malformed packet changes nothing (S21, S22), and no other member is affected (L2, L3).",
	profile: LAN.with(func(c *swim.Config) { c.ForgetAfter = 10 * time.Minute }),
	steps: func(w *scenarioWorld) {
		w.Grow(6)
		for range 6 { // these have no room for another member
			full := w.profile.Config
			full.MaxMembers = 12
			w.Add().Start(Boot{Config: full})
		}
		w.mustAgree("L5", time.Minute)
		heard := w.countNotifications(nil, nodeRange(0, 13))

		w.each(nil, func(n *Node) { w.mustRefuse(n, poisoned(n)) })
		late := w.Add() // this one knows no members yet
		late.Start(Boot{})
		w.mustRefuse(late, poisoned(late))
		w.mustAgree("L5", time.Minute)
		w.check("L2", heard.downs == 0 && heard.renames == 0, "%d downs and %d new identities, the last: %s", heard.downs, heard.renames, heard.last)

		made := []swim.Update[ID]{
			{Member: swim.Member[ID]{ID: ID{Node: 500, Life: math.MaxUint32}, Incarnation: math.MaxUint64, State: swim.Alive}},
			{Member: swim.Member[ID]{ID: ID{Node: 501, Life: 1}, State: swim.Suspect}, By: []ID{{502, 1}, {503, 1}}},
			{Member: swim.Member[ID]{ID: ID{Node: 504, Life: 1}, State: swim.Alive}},
		}
		w.oracle.distrust("made-up members")
		w.Node(0).Apply(made, true)
		w.Run(15 * time.Minute)
		w.mustAgree("L3", 5*time.Minute)
		w.oracle.trustAgain()
		w.Run(2 * time.Minute)
		w.check("L2", heard.downs == 0 && heard.renames == 0, "%d downs and %d new identities, the last: %s", heard.downs, heard.renames, heard.last)
	},
}

// poisoned returns a gossip packet whose last record is cut short.
func poisoned(n *Node) []byte {
	p := swim.Packet[ID]{Header: swim.Header[ID]{Src: ID{Node: 400, Life: 1}, Dst: n.core.Self().ID, Message: swim.MessageGossip}}
	for i := range uint32(3) {
		p.Updates = append(p.Updates, swim.Update[ID]{Member: swim.Member[ID]{ID: ID{Node: 401 + i, Life: 1}, State: swim.Alive}})
	}
	b, _ := n.world.codec.Codec.Append(nil, 1400, &p)
	return b[:len(b)-1]
}

// mustRefuse gives a node a malformed packet. The node must refuse all of it.
func (w *scenarioWorld) mustRefuse(n *Node, packet []byte) {
	n.Receive(nil) // makes the core read the time
	before := n.core.Hash()
	err := n.Receive(packet)
	w.check("S21", errors.Is(err, swim.DropMalformed), "%d accepted a malformed packet: %v", n.number, err)
	w.check("S22", n.core.Hash() == before, "%d refused a packet, but its state changed", n.number)
}
