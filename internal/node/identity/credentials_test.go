package identity

import (
	"testing"

	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/parttest"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/tcplink"
	"github.com/selkie-go/selkie/internal/userkey"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

func TestCredentialsAreCompared(t *testing.T) {
	blue, red := sealed.ClusterOf("blue"), sealed.ClusterOf("red")
	open, keyed := NewCredentials("blue", nil, tcplink.UDP), NewCredentials("blue", []sealed.Key{parttest.KeyA, parttest.KeyB}, tcplink.UDP)
	for _, c := range []struct {
		ours    *Credentials
		cluster [4]byte
		key     sealed.KeyID
		want    Mismatch
	}{
		{open, blue, sealed.KeyID{}, Match},
		{open, red, sealed.KeyID{}, OtherCluster},
		{open, blue, parttest.KeyA.ID(), OtherKey},
		{keyed, blue, parttest.KeyA.ID(), Match},
		{keyed, blue, parttest.KeyB.ID(), Match},
		{keyed, blue, sealed.KeyID{}, NoKey},
		{keyed, blue, sealed.NewKey().ID(), OtherKey},
		{keyed, red, parttest.KeyA.ID(), OtherCluster},
	} {
		if got := c.ours.Compare(c.cluster, c.key); got != c.want {
			t.Errorf("%v and key %v: %d, want %d", c.ours, c.key, got, c.want)
		}
	}
}

func TestUnreadablePayloadWithOurKeyIsAnotherVersion(t *testing.T) {
	d, p := sealedFor(t, parttest.Ann)
	d.Send(parttest.Me, link.ChannelProtocol, nil)
	datagram := p.Sent[0]
	for _, c := range []struct {
		key   sealed.Key
		fault error
		want  Mismatch
	}{{parttest.KeyA, sealed.FaultPayload, OtherVersion}, {parttest.KeyA, sealed.FaultForged, Match}, {parttest.KeyB, sealed.FaultPayload, OtherKey}} {
		ours := NewCredentials("", []sealed.Key{c.key}, tcplink.UDP)
		got, _ := ours.Examine(datagram, c.fault)
		assert.Equal(t, c.fault.Error(), got, c.want)
	}
}

func TestCredentialsSayThatThereIsNoKey(t *testing.T) {
	assert.Equal(t, "text", (&Credentials{cluster: "blue"}).String(), `cluster "blue", no key`)
}

func TestOnlyAKeyThatWasGivenHidesTheHintAtTheDefaultClusters(t *testing.T) {
	c := NewCredentials("default", []sealed.Key{parttest.KeyA}, tcplink.UDP)
	assert.Equal(t, "the hint with a given key", c.DefaultClusterHint(), "")
	c.UseUserKey(parttest.KeyA, userkey.Source{Path: "file"})
	assert.Equal(t, "the hint with the key of the user", c.DefaultClusterHint(), defaultClusters)
	assert.Equal(t, "text", c.String(), `cluster "default", key `+parttest.KeyA.ID().String()+" from file")
}

// sealedFor returns the datagrams of a node with a key, and what they send.
func sealedFor(t *testing.T, id swim.ID) (*link.Datagrams, *parttest.Tap) {
	l, p := parttest.NewLoop(t, loop.Compact, id), &parttest.Tap{}
	e, err := NewSelf(l).NewEnvelope(EnvelopeConfig{Keys: []sealed.Key{parttest.KeyA}})
	assert.Must(t, err)
	return link.NewDatagrams(p, e, l.Log()), p
}
