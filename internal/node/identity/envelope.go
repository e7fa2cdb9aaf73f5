package identity

import (
	"cmp"
	"crypto/fips140"
	"fmt"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
	"github.com/selkie-go/selkie/transport/sealed"
)

// An EnvelopeConfig has the settings that decide how datagrams are protected.
type EnvelopeConfig struct {
	Cluster    string
	Keys       []sealed.Key
	IsTLS      bool // The transport encrypts its connections.
	MaxMembers int  // Zero selects the protocol's default.
}

// NewEnvelope returns the wrapping for datagrams: encryption if there are keys, otherwise a
// checksum, and none in foca's format.
func (p *Self) NewEnvelope(cfg EnvelopeConfig) (link.Envelope, error) {
	switch {
	case p.loop.Wire().Foreign():
		return link.Plain(), nil
	case fips140.Enforced() && (!cfg.IsTLS || len(cfg.Keys) > 0): // Without TLS, streams are always sealed.
		return nil, fmt.Errorf("selkie: %w", sealed.ErrFIPSOnly)
	}
	e, err := link.NewKeyring(sealed.Config[swim.Addr]{
		Cluster: cfg.Cluster,
		Keys:    cfg.Keys,
		Self:    func() swim.Addr { return p.loop.Core().Self().ID.Addr() },
		Ours:    p.isOurs,
		Knows:   p.loop.IsKnown,
		// Forged sessions cannot fill a table of this size before their first cookies expire.
		MaxSessions: 1<<17 + 2*cmp.Or(cfg.MaxMembers, 100_000),
	}, p.loop.Clock)
	if err != nil {
		return nil, fmt.Errorf("selkie: Config.Keys: %w", err)
	}
	p.keyring = e
	return e, nil
}
