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

// callbacks serves [Config.OnMessage] and [Config.OnBroadcast]. It has a queue of its own, so that a
// message without a callback is left to [Node.Receive], or refused, and never confirmed and dropped.
type callbacks struct {
	onMessage   func(from ID, payload []byte)
	onBroadcast func(from ID, key string, payload []byte)
	waiting     *waitingMessages
}

// newCallbacks returns nil if the configuration has no callback.
func newCallbacks(cfg Config) *callbacks {
	if cfg.OnMessage == nil && cfg.OnBroadcast == nil {
		return nil
	}
	c := &callbacks{cfg.OnMessage, cfg.OnBroadcast, newWaitingMessages(cfg.EventBuffer)}
	c.waiting.wanted.Store(true)
	return c
}

// takes reports whether there is a callback for a kind of message.
func (c *callbacks) takes(kind MessageKind) bool {
	return c != nil && (kind == KindDirect && c.onMessage != nil || kind == KindBroadcast && c.onBroadcast != nil)
}

// run hands messages to the callbacks until the node is closed.
func (c *callbacks) run(closed <-chan struct{}) {
	for {
		switch m, ok := c.waiting.next(nil, closed); {
		case !ok:
			return
		case m.Kind == KindBroadcast:
			c.onBroadcast(m.From, "", m.Payload)
		default:
			c.onMessage(m.From, m.Payload)
		}
	}
}

// lost returns how many messages the callbacks were too slow for.
func (c *callbacks) lost() (direct, broadcasts uint64) {
	if c == nil {
		return 0, 0
	}
	return c.waiting.lost()
}
