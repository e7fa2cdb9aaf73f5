package swim

import (
	"fmt"
	"strings"
	"testing"
)

func TestNamesBeyondTheLastValue(t *testing.T) {
	for _, value := range []fmt.Stringer{State(numStates), numDrops, NotificationKind(numNotificationKinds)} {
		equal(t, value.String(), strings.HasSuffix(value.String(), ")"), true)
	}
	equal(t, "the first state", new(State).UnmarshalText([]byte("alive")), nil)
}

func TestOnlyAValidSyncBodyIsPrinted(t *testing.T) {
	for m, body := range map[Message]byte{MessageGossip: diffList, MessageDiff: 9} {
		p := Packet[who]{Header: Header[who]{Message: m}, Payloads: [][]byte{{body}}}
		equal(t, p.String(), strings.Contains(p.String(), "payload"), true)
	}
	p := Packet[who]{Header: Header[who]{Message: MessageDiff}}
	equal(t, "without a body", p.String(), "diff #0")
}

func TestOutboxPrintsDials(t *testing.T) {
	g := newRig(t, "b")
	g.dial(g.record("b"))
	equal(t, "text", g.out.String(), "dial b\n")
}
