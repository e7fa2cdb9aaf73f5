package selkie

import (
	"testing"

	"github.com/selkie-go/selkie/transport/sealed"
)

func TestCredentialsAreCompared(t *testing.T) {
	blue, red := sealed.ClusterOf("blue"), sealed.ClusterOf("red")
	open, keyed := newCredentials("blue", nil), newCredentials("blue", []Key{keyA, keyB})
	for _, c := range []struct {
		ours    *credentials
		cluster [4]byte
		key     KeyID
		want    mismatch
	}{
		{&open, blue, KeyID{}, match},
		{&open, red, KeyID{}, otherCluster},
		{&open, blue, keyA.ID(), otherKey},
		{&keyed, blue, keyA.ID(), match},
		{&keyed, blue, keyB.ID(), match},
		{&keyed, blue, KeyID{}, noKey},
		{&keyed, blue, NewKey().ID(), otherKey},
		{&keyed, red, keyA.ID(), otherCluster},
	} {
		if got := c.ours.compare(c.cluster, c.key); got != c.want {
			t.Errorf("%v and key %v: %d, want %d", c.ours, c.key, got, c.want)
		}
	}
}
