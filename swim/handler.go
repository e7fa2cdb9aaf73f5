package swim

// A BroadcastHandler is the owner's side of custom broadcasts: payloads that travel
// beside the updates until all members have them. No method may call the core.
type BroadcastHandler[ID any] interface {
	// Receive is given every payload: with our own identity those of
	// [Core.AddBroadcast], with the sender's those that arrived. The item is
	// valid only during the call. If spread is true, the payload is sent to others
	// under the key. An error concerns this payload alone, and is returned by the
	// input of the core.
	Receive(item []byte, from ID) (key Key, spread bool, err error)
	// Wants reports whether a member should be sent payloads at all.
	Wants(to Member[ID]) bool
}

// A StateHandler is a [BroadcastHandler] whose payloads are changes of a state that all members
// share. Changes can get lost, so members compare digests of their states, and tell each other
// what is different. Acks carry the digests.
type StateHandler[ID any] interface {
	BroadcastHandler[ID]
	// Digest sums up the state in 48 bits. It is 0 if there is none, which takes no bytes.
	Digest() uint64
	// Compare is given the digest of a member that answers us. It returns a payload for that
	// member alone, of at most room bytes, or nil if there is nothing to ask.
	Compare(digest uint64, room int) []byte
	// Exchange handles a payload that a member sent to us alone, and returns those that
	// answer it, of at most room bytes each. It is not asked again if there is none.
	Exchange(item []byte, from ID, room int) (answers [][]byte, err error)
}

// A Key says which payloads replace each other: of two with the same Name
// only the one with the higher Version is still sent, or the later one if the versions are equal.
type Key struct {
	Name    string
	Version uint64
}
