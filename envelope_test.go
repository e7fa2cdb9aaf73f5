package selkie

import (
	"bytes"
	"net/netip"
	"testing"

	"github.com/selkie-go/selkie/transport/sealed"
)

func sealedFor(t *testing.T, id ID) *sealedEnvelope {
	l := loopOf(t, id)
	e, err := newEnvelope(Config{Keys: []Key{keyA}}, l, &presence{loop: l})
	must(t, err)
	return e.(*sealedEnvelope)
}

func TestRecentGenerationsOfThisProcessAreOurs(t *testing.T) {
	e := sealedFor(t, me)
	const last = maxPrevious + 3
	for next := uint64(2); next <= last; next++ {
		e.presence.followSelf()
		must(t, e.core.ChangeIdentity(generation(me, next), e.out))
	}
	for id, want := range map[ID]bool{me: false, generation(me, 3): true, generation(me, last): true, generation(me, last+1): false, generation(ann, last): false} {
		_, got := e.ours(party(id))
		equal(t, id.String(), got, want)
	}
}

func TestCookieIsValidOnlyFromTheChallengedAddressAndPort(t *testing.T) {
	sender, receiver, to := sealedFor(t, ann), sealedFor(t, me), generation(me, 0)
	source := netip.MustParseAddrPort("10.0.0.1:1")
	challenge, _ := receiver.unwrap(sender.wrap(nil, to, channelMessages, message{messageWho, ann, to, nil}.bytes()), source)
	again, err := sender.unwrap(challenge.reply, addrOf(me))
	must(t, err)
	for _, other := range []string{"10.0.0.2:1", "10.0.0.1:2"} {
		_, err := receiver.unwrap(bytes.Clone(again.reply), netip.MustParseAddrPort(other))
		wantError(t, other, err, sealed.FaultChallenge)
	}
	_, err = receiver.unwrap(again.reply, source)
	must(t, err)
}
