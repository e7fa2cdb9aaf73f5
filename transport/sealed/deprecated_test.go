package sealed

import (
	"bytes"
	"testing"
)

func TestEarlierFieldsCarryAPacketThroughAChallenge(t *testing.T) {
	to := Party[byte]{Addr: bob, Life: 1}
	for _, isWary := range []bool{false, true} {
		a, b := newPeer(t, alice, 1), newPeer(t, bob, 1, func(c *Config[byte]) {
			c.Wary = isWary
			c.Parties = func(uint8, []byte) (_, _ Party[byte], ok bool) { return Party[byte]{Addr: alice, Life: 1}, to, true }
			c.Ours = func(p Party[byte]) (addr, life bool) { return p.Addr == bob, p == to }
		})
		packet := a.say(start, to, "hello")
		if isWary {
			challenge, _ := b.hear(start, packet, alice)
			o, err := a.hear(start, challenge.Reply, bob)
			if err != nil || challenge.Again || !o.Again || o.To != to || a.Stats().Again != 1 {
				t.Fatalf("after the challenge: %+v, %v, %+v", o, err, a.Stats())
			}
			packet = o.Reply
		}
		b.wantHeard(t, start, packet, alice, "hello")
	}
}

func TestLifeSealsLikeGeneration(t *testing.T) {
	seal := func(to Party[house]) []byte {
		b, err := New(start, Config[house]{
			Keys: []Key{keyA}, Random: randomness(1),
			Parties: func(uint8, []byte) (_, _ Party[house], ok bool) { return to, to, true },
			Ours:    func(Party[house]) (addr, life bool) { return true, true },
			Knows:   func(house) bool { return true },
		})
		if err != nil {
			t.Fatal(err)
		}
		return b.Seal(nil, start, to, 0, nil)
	}
	got := seal(Party[house]{Addr: 2, Life: 1})
	if !bytes.Equal(got, seal(Party[house]{Addr: 2, Generation: 1})) || bytes.Equal(got, seal(Party[house]{Addr: 2})) {
		t.Error("the packet is not bound to its receiver")
	}
}
