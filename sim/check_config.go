package sim

import (
	"errors"

	"github.com/selkie-go/selkie/swim"
)

// checkConfig checks that only the owner changes the configuration, and that a refused
// one changes nothing (S30).
func (o *oracle) checkConfig(n *Node, err error) {
	s, cfg := &n.seen, n.core.Config()
	if cfg == s.cfg {
		return
	}
	var refused *swim.ConfigError
	if errors.As(err, &refused) {
		o.broken("S30", n, n.number, "refused a configuration (%v), but uses it", err)
	}
	o.checkValid(n, cfg)
	s.cfg = cfg
	clear(s.suspicions)
	o.coverage.hit(coverConfigured)
}

// checkValid checks that a configuration in use is valid.
func (o *oracle) checkValid(n *Node, cfg swim.Config) {
	if wrong := cfg.Validate(); wrong != nil || cfg.MaxPacket < o.w.codec.MaxHeader()+o.w.codec.MaxUpdate() {
		o.broken("S30", n, n.number, "uses an invalid configuration (%v)", wrong)
	}
}
