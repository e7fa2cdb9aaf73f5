package link

import (
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/selkie-go/selkie/internal/nokey"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/frame"
	"github.com/selkie-go/selkie/transport/sealed"
)

// A Keyring is an [Envelope] that uses the node's current encryption keys. Without keys, or if the
// entry [nokey.Key] comes first, it sends datagrams with only a checksum. It accepts such datagrams
// only without keys or with that entry. Nothing that it receives changes this.
type Keyring struct {
	cfg    sealed.Config[swim.Addr]
	clock  func() swim.Instant
	framed framedEnvelope
	sealed *sealedEnvelope // sealed is nil until the first key. It stays when the keys go, because it recognises replays.

	hasKeys, hasNoKeyEntry, sendsClear bool
	wasClear                           bool         // The ring has at some time accepted datagrams without a key.
	clearHeard                         swim.Instant // The entry nokey.Key last let a datagram in at this time.
	overhead                           atomic.Int64
}

// NewKeyring returns an envelope with the keys of a configuration, which may have none. It sets
// Random and Parties.
func NewKeyring(cfg sealed.Config[swim.Addr], clock func() swim.Instant) (*Keyring, error) {
	r := &Keyring{cfg: cfg, clock: clock, framed: framedEnvelope{cluster: frame.ClusterOf(cfg.Cluster)}}
	r.cfg.Keys = nil
	r.overhead.Store(int64(frame.Overhead))
	return r, r.SetKeys(cfg.Keys)
}

// SetKeys replaces the encryption keys. After an error nothing has changed.
func (r *Keyring) SetKeys(all []sealed.Key) (err error) {
	cfg := r.cfg
	cfg.Keys = slices.DeleteFunc(slices.Clone(all), func(k sealed.Key) bool { return k == nokey.Key })
	switch {
	case len(all)-len(cfg.Keys) > 1:
		err = fmt.Errorf("%w: %s is there twice", sealed.ErrKey, nokey.Name)
	case len(cfg.Keys) > 0 && r.sealed == nil:
		r.sealed, err = newSealedEnvelope(cfg, r.clock)
	case len(cfg.Keys) > 0:
		err = r.sealed.box.Reload(cfg.Keys)
	}
	if err != nil {
		return err
	}
	r.hasKeys = len(cfg.Keys) > 0
	r.hasNoKeyEntry = len(cfg.Keys) < len(all)
	r.sendsClear = !r.hasKeys || all[0] == nokey.Key
	r.wasClear = r.wasClear || r.AcceptsClear()
	if len(all) > 0 {
		r.overhead.Store(sealed.Overhead)
	}
	return nil
}

// NoteMove starts a new encryption session after the node's address has changed.
func (r *Keyring) NoteMove() {
	if r.sealed != nil {
		r.sealed.box.Rekey(int64(r.clock()))
	}
}

// AcceptsClear reports whether unencrypted datagrams are accepted.
func (r *Keyring) AcceptsClear() bool { return !r.hasKeys || r.hasNoKeyEntry }

// Uses returns the usage of each encryption key, including the entry for unencrypted traffic. The
// primary key comes first.
func (r *Keyring) Uses() (uses []sealed.KeyUse) {
	if r.hasKeys {
		uses = r.sealed.box.Keys()
	}
	if r.hasNoKeyEntry {
		uses = insertClear(r, uses, sealed.KeyUse{ID: nokey.ID, Heard: int64(r.clearHeard)})
	}
	return uses
}

// StreamSecrets returns the secrets for [Streams.SetSecrets]. Without a key, streams are sealed
// with the name of the cluster, so that damage is noticed. Over TLS they are not sealed then.
func (r *Keyring) StreamSecrets(isTLS bool) (all []*sealed.Streams) {
	if r.hasKeys {
		all = append(all, r.sealed.box.Streams())
	}
	switch {
	case !r.AcceptsClear():
		return all
	case isTLS:
		return insertClear(r, all, nil)
	}
	return insertClear(r, all, sealed.OpenStreams(r.cfg.Cluster))
}

// insertClear adds the value for traffic without a key: in front if the ring sends such traffic,
// otherwise at the end.
func insertClear[T any](r *Keyring, keyed []T, value T) []T {
	if r.sendsClear {
		return append([]T{value}, keyed...)
	}
	return append(keyed, value)
}

// Overhead implements [Envelope]. It grows when the ring gets its first entry. Any goroutine may
// call it.
func (r *Keyring) Overhead() int { return int(r.overhead.Load()) }

func (r *Keyring) wrap(dst []byte, to swim.ID, channel uint8, payload []byte) []byte {
	if r.sendsClear {
		return r.framed.wrap(dst, to, channel, payload)
	}
	return r.sealed.wrap(dst, to, channel, payload)
}

func (r *Keyring) unwrap(datagram []byte, from netip.AddrPort) (unwrapped, error) {
	if r.hasKeys && !(r.hasNoKeyEntry && isFrame(datagram)) {
		return r.sealed.unwrap(datagram, from)
	}
	u, err := r.framed.unwrap(datagram, from)
	if err == nil && r.hasNoKeyEntry {
		r.clearHeard = r.clock()
	}
	return u, err
}

func isFrame(datagram []byte) bool {
	_, err := frame.ReadCluster(datagram)
	return err == nil
}

func (r *Keyring) refused(counts map[string]uint64) {
	if r.wasClear {
		r.framed.refused(counts)
	}
	if r.sealed != nil {
		r.sealed.refused(counts)
	}
}
