package selkie

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/transport/sealed"
)

func TestCredentialsAreCompared(t *testing.T) {
	blue, red := sealed.ClusterOf("blue"), sealed.ClusterOf("red")
	open, keyed := newCredentials("blue", nil, tcplink.UDP), newCredentials("blue", []Key{keyA, keyB}, tcplink.UDP)
	for _, c := range []struct {
		ours    *credentials
		cluster [4]byte
		key     KeyID
		want    mismatch
	}{
		{open, blue, KeyID{}, match},
		{open, red, KeyID{}, otherCluster},
		{open, blue, keyA.ID(), otherKey},
		{keyed, blue, keyA.ID(), match},
		{keyed, blue, keyB.ID(), match},
		{keyed, blue, KeyID{}, noKey},
		{keyed, blue, NewKey().ID(), otherKey},
		{keyed, red, keyA.ID(), otherCluster},
	} {
		if got := c.ours.compare(c.cluster, c.key); got != c.want {
			t.Errorf("%v and key %v: %d, want %d", c.ours, c.key, got, c.want)
		}
	}
}

func TestUnreadablePayloadWithOurKeyIsAnotherVersion(t *testing.T) {
	d, p := sealedFor(t, ann)
	d.Send(me, link.ChannelProtocol, nil)
	datagram := p.sent[0]
	for _, c := range []struct {
		key   Key
		fault error
		want  mismatch
	}{{keyA, sealed.FaultPayload, otherVersion}, {keyA, sealed.FaultForged, match}, {keyB, sealed.FaultPayload, otherKey}} {
		ours := newCredentials("", []Key{c.key}, tcplink.UDP)
		got, _ := ours.examine(datagram, c.fault)
		assert.Equal(t, c.fault.Error(), got, c.want)
	}
}

func TestCredentialsSayThatThereIsNoKey(t *testing.T) {
	assert.Equal(t, "text", (&credentials{cluster: "blue"}).String(), `cluster "blue", no key`)
}

// sealedFor returns the datagrams of a node with keyA, and what they send.
func sealedFor(t *testing.T, id ID) (*link.Datagrams, *tap) {
	l, p := loopOf(t, loop.Compact, id), &tap{}
	e, err := newPresence(l).newEnvelope(envelopeConfig{Keys: []Key{keyA}})
	assert.Must(t, err)
	return link.NewDatagrams(p, e, l.Log()), p
}
