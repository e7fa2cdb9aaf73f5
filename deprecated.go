package selkie

// EventRenamed is the earlier name of [EventRestarted].
//
// Deprecated: Use [EventRestarted].
const EventRenamed = EventRestarted

// MaxKey is the most bytes of a key in a [Map]. It was the limit for the key of a broadcast.
//
// Deprecated: Broadcasts have no keys. [Map.Set] reports a key that is too long.
const MaxKey = 255

// Described reports whether the member has announced a name, tags or keys, and they are known.
//
// Deprecated: A member is listed together with its name and tags, see [Member.Name].
func (m Member) Described() bool { return m.metadata != "" }
