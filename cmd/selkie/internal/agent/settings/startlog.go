package settings

import (
	"log/slog"

	"github.com/selkie-go/selkie"
)

func (p *Plan) logRisks(log *slog.Logger) {
	if p.set.insecure {
		log.Warn("packets are not encrypted: anybody who can send one to this address can take part in the cluster", "bind", p.bind)
	}
	if reason := p.node.Drained; reason != "" {
		log.Warn("still drained: 'selkie resume' ends that", "reason", reason)
	}
	for name, reason := range p.drainedServices {
		log.Warn("a service is still drained: 'selkie resume --service' ends that", "service", name, "reason", reason)
	}
}

// LogStart logs how the agent protects its packets, and which drains it has kept.
func (p *Plan) LogStart(log *slog.Logger) {
	if t := p.set.transport; t.isTLS() {
		log.Info("connections are encrypted with TLS", "certificate", t.cert, "peer", t.peer.String())
	}
	p.logRisks(log)
	if keys := p.node.Keys; p.keys != nil && keys[0] != selkie.NoKey() {
		log.Info("packets are encrypted", "key", keys[0].ID().String(), "accepted", len(keys))
	}
}
