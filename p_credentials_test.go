package selkie

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/transport/sealed"
)

func TestCredentialsAreCompared(t *testing.T) {
	blue, red := sealed.ClusterOf("blue"), sealed.ClusterOf("red")
	open, keyed := newCredentials("blue", nil, tcplink.UDP), newCredentials("blue", []Key{parttest.KeyA, parttest.KeyB}, tcplink.UDP)
	for _, c := range []struct {
		ours    *credentials
		cluster [4]byte
		key     KeyID
		want    mismatch
	}{
		{open, blue, KeyID{}, match},
		{open, red, KeyID{}, otherCluster},
		{open, blue, parttest.KeyA.ID(), otherKey},
		{keyed, blue, parttest.KeyA.ID(), match},
		{keyed, blue, parttest.KeyB.ID(), match},
		{keyed, blue, KeyID{}, noKey},
		{keyed, blue, NewKey().ID(), otherKey},
		{keyed, red, parttest.KeyA.ID(), otherCluster},
	} {
		if got := c.ours.compare(c.cluster, c.key); got != c.want {
			t.Errorf("%v and key %v: %d, want %d", c.ours, c.key, got, c.want)
		}
	}
}

func TestUnreadablePayloadWithOurKeyIsAnotherVersion(t *testing.T) {
	d, p := sealedFor(t, parttest.Ann)
	d.Send(parttest.Me, link.ChannelProtocol, nil)
	datagram := p.Sent[0]
	for _, c := range []struct {
		key   Key
		fault error
		want  mismatch
	}{{parttest.KeyA, sealed.FaultPayload, otherVersion}, {parttest.KeyA, sealed.FaultForged, match}, {parttest.KeyB, sealed.FaultPayload, otherKey}} {
		ours := newCredentials("", []Key{c.key}, tcplink.UDP)
		got, _ := ours.examine(datagram, c.fault)
		assert.Equal(t, c.fault.Error(), got, c.want)
	}
}

func TestCredentialsSayThatThereIsNoKey(t *testing.T) {
	assert.Equal(t, "text", (&credentials{cluster: "blue"}).String(), `cluster "blue", no key`)
}

// sealedFor returns the datagrams of a node with keyA, and what they send.
func sealedFor(t *testing.T, id ID) (*link.Datagrams, *parttest.Tap) {
	l, p := parttest.NewLoop(t, loop.Compact, id), &parttest.Tap{}
	e, err := newPresence(l).newEnvelope(envelopeConfig{Keys: []Key{parttest.KeyA}})
	assert.Must(t, err)
	return link.NewDatagrams(p, e, l.Log()), p
}
