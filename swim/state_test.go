package swim

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
)

// A stated owner has a state of 9, asks others for theirs, and answers each question in two
// parts.
type stated struct {
	BroadcastHandler[who]
	heard []string
}

func (s *stated) Digest() uint64 { return 9 }

func (s *stated) Compare(digest uint64, _ int) []byte {
	if digest == 9 {
		return nil
	}
	return []byte("what do you have?")
}

func (s *stated) Exchange(item []byte, from who, room int) ([][]byte, error) {
	s.heard = append(s.heard, from.name+": "+string(item))
	if !strings.HasSuffix(string(item), "?") {
		return nil, nil
	}
	return [][]byte{[]byte("this"), make([]byte, room)}, nil
}

// Rule 8.8: an ack carries the digest of the program's state, and a different one begins an
// exchange. A member that never answered us waits for the answer.
func TestStatesAreCompared(t *testing.T) {
	owner := &stated{}
	c := newTestCoreOf(t, calm(), who{"a", 1}, owner, "b")
	c.noProbes()
	state := func(from, item string) {
		t.Helper()
		data := c.encode(&Packet[who]{Header: Header[who]{Src: who{from, 1}, Dst: who{"a", 1}, Message: MessageState}, Payloads: [][]byte{[]byte(item)}})
		if err := c.HandleData(data, c.out); err != nil {
			t.Error(err)
		}
	}
	if err := c.hear("b", Header[who]{Message: MessagePing, Number: 5}); err != nil {
		t.Fatal(err)
	}
	var ack Packet[who]
	if err := names.Parse(c.out.Packets[0].Data, &ack); err != nil || ack.Header.StateDigest != 9 {
		t.Errorf("%v has the digest %d, error %v", &ack, ack.Header.StateDigest, err)
	}
	c.sends()
	c.compareStateOf("b", 9)
	c.wantQuiet("equal states")
	c.compareStateOf("b", 8)
	c.want("different states", "", "-> b state +1 payloads")

	state("b", "and you?")
	c.want("a question", "", "-> b state +1 payloads", "-> b state +1 payloads")

	if err := c.hear("b", gossip, claim("n", 1, Alive, 0)); err != nil {
		t.Fatal(err)
	}
	c.told()
	state("n", "me, too?")
	c.want("a question of a stranger", "", "-> n announce")
	if err := c.hear("n", Header[who]{Message: MessageFeed}); err != nil {
		t.Error(err)
	}
	c.want("it has answered", "", "-> n state +1 payloads", "-> n state +1 payloads")
	if got := strings.Join(owner.heard, ", "); got != "b: and you?, n: me, too?" {
		t.Errorf("the owner heard %q", got)
	}
}

// compareStateOf compares with a member as its ack does.
func (c *testCore) compareStateOf(name string, digest uint64) {
	c.begin(c.out)
	defer c.end()
	c.state.compare(c.members.slotOf(who{name, 1}), digest)
}

// A refusing owner returns each item but "ok" as an error.
type refusing struct{ stated }

func (*refusing) Exchange(item []byte, _ who, _ int) ([][]byte, error) {
	if string(item) == "ok" {
		return nil, nil
	}
	return nil, errors.New(string(item))
}

func TestFirstErrorOfAStatePacketIsReturned(t *testing.T) {
	c := newTestCoreOf(t, calm(), who{"a", 1}, &refusing{}, "b")
	p := &Packet[who]{Header: Header[who]{Src: who{"n", 1}, Dst: who{"a", 1}, Message: MessageState}, Payloads: bytes.Fields([]byte("ok one two"))}
	c.wantThat("it is one", fmt.Sprint(c.HandleData(c.encode(p), c.out)) == "one" && c.Stats().HandlerErrors == 1)
	c.want("without an answer there is no introduction", "up n")
}

func TestStateIsSentOnlyBetweenActiveMembers(t *testing.T) {
	c := newTestCoreOf(t, calm(), who{"a", 1}, &stated{}, "b")
	send := func(to string) error { return c.SendState(who{to, 1}, []byte("x"), c.out) }
	c.wantThat("n is unknown", send("n") == ErrNotConnected)
	c.hear("b", gossip, claim("n", 1, Alive, 0))
	send("n")
	c.Leave(c.out)
	c.sends()
	c.wantThat("we leave", send("b") == ErrNotConnected)
	c.hear("n", Header[who]{Message: MessageFeed})
	c.compareStateOf("b", 1)
	c.wantThat("nothing is sent", len(c.sends()) == 0)
}

func TestHeldStateIsSentOnceInFullPackets(t *testing.T) {
	g := newRig(t, "b")
	g.know("n alive 0")
	s := sharedState[who, string]{env: g.env, members: g.members, self: g.self, sender: g.sender, introductions: g.introductions}
	s.hold(who{"b", 1}, [][]byte{{1}, make([]byte, g.maxPayload()-1-payloadFrame), make([]byte, g.maxPayload()+1)})
	s.hold(who{"n", 1}, [][]byte{{1}})
	for _, slot := range []uint32{none, g.slot("n"), g.slot("b"), g.slot("b")} {
		s.sendHeld(slot)
	}
	equal(t, "packets", len(g.out.Packets), 2)
	equal(t, "still held", len(s.held), 1)
}
