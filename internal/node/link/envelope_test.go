package link

import (
	"bytes"
	"net/netip"
	"testing"
	"time"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

func sealedFor(t *testing.T, key sealed.Key, id swim.ID) Envelope {
	e, err := NewKeyring(sealed.Config[swim.Addr]{
		Keys:  []sealed.Key{key},
		Ours:  func(p sealed.Party[swim.Addr]) (bool, bool) { return p.Addr == id.Addr(), p == party(id) },
		Knows: func(swim.Addr) bool { return false },
	}, func() swim.Instant { return swim.Instant(time.Second) })
	assert.Must(t, err)
	return e
}

func TestCookieIsValidOnlyFromTheChallengedAddressAndPort(t *testing.T) {
	key := sealed.NewKey()
	to, _ := swim.NewID(addrOf(me), 0)
	sender, receiver := sealedFor(t, key, ann), sealedFor(t, key, me)
	source := netip.MustParseAddrPort("10.0.0.1:1")
	challenge, _ := receiver.unwrap(sender.wrap(nil, to, ChannelMessages, Message{Kind: KindWho, From: ann, To: to}.bytes()), source)
	again, err := sender.unwrap(challenge.reply, addrOf(me))
	assert.Must(t, err)
	for _, other := range []string{"10.0.0.2:1", "10.0.0.1:2"} {
		_, err := receiver.unwrap(bytes.Clone(again.reply), netip.MustParseAddrPort(other))
		assert.WantError(t, other, err, sealed.FaultChallenge)
	}
	_, err = receiver.unwrap(again.reply, source)
	assert.Must(t, err)
}
