package delivery

import "github.com/selkie-go/selkie/swim"

// callbacks serves [Config.OnMessage] and [Config.OnBroadcast]. It has a queue of its own, so that
// a message without a callback is left to [Service.Receive], or refused, and never confirmed and
// dropped.
type callbacks struct {
	onMessage   func(from swim.ID, payload []byte)
	onBroadcast func(from swim.ID, key string, payload []byte)
	waiting     *Inbox
}

// takes reports whether there is a callback for the given kind of message.
func (c *callbacks) takes(kind Kind) bool {
	return c != nil && ((kind == KindDirect && c.onMessage != nil) || (kind == KindBroadcast && c.onBroadcast != nil))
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

// newCallbacks returns nil if the configuration has no callback.
func newCallbacks(cfg Config) *callbacks {
	if cfg.OnMessage == nil && cfg.OnBroadcast == nil {
		return nil
	}
	c := &callbacks{cfg.OnMessage, cfg.OnBroadcast, newWaitingMessages(cfg.InboxSize)}
	c.waiting.wanted.Store(true)
	return c
}
