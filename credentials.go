package selkie

import (
	"errors"
	"fmt"
	"slices"

	"github.com/selkie-go/selkie/transport/frame"
	"github.com/selkie-go/selkie/transport/sealed"
)

// credentials are what every packet of ours shows: the name of the cluster and the key.
type credentials struct {
	cluster string
	hash    [4]byte // of the name, as packets have it
	keys    []KeyID // the first one seals, and all are accepted
}

func newCredentials(cluster string, keys []Key) credentials {
	return credentials{cluster: cluster, hash: sealed.ClusterOf(cluster), keys: idsOf(keys)}
}

func idsOf(keys []Key) []KeyID {
	ids := make([]KeyID, len(keys))
	for i, k := range keys {
		ids[i] = k.ID()
	}
	return ids
}

// String names them for people.
func (c *credentials) String() string {
	key := "no key"
	if len(c.keys) > 0 {
		key = "key " + c.keys[0].String()
	}
	return fmt.Sprintf("cluster %q, %s", c.cluster, key)
}

// A mismatch is how the credentials of another node differ from ours.
type mismatch uint8

const (
	match        mismatch = iota
	otherVersion          // or another program
	otherCluster
	otherKey
	noKey // we have one
)

// compare compares the credentials of another node with ours. The key is zero if it has none.
func (c *credentials) compare(cluster [4]byte, key KeyID) mismatch {
	switch {
	case cluster != c.hash:
		return otherCluster
	case key == KeyID{} && len(c.keys) == 0, slices.Contains(c.keys, key):
		return match
	case key == KeyID{}:
		return noKey
	}
	return otherKey
}

// examine finds out whether the credentials are the reason why a datagram was refused. They match
// if it is damaged or forged.
func (c *credentials) examine(datagram []byte, fault error) (mismatch, KeyID) {
	if clear, err := sealed.ReadClear(datagram); err == nil {
		why := c.compare(clear.Cluster, clear.Key)
		if why == match && errors.Is(fault, sealed.FaultPayload) {
			why = otherVersion // it has the key, and we cannot read the rest
		}
		return why, clear.Key
	}
	switch cluster, err := frame.ReadCluster(datagram); {
	case err == nil:
		return c.compare(cluster, KeyID{}), KeyID{}
	case errors.Is(err, frame.FaultVersion):
		return otherVersion, KeyID{}
	}
	return match, KeyID{}
}
