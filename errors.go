package selkie

import (
	"github.com/selkie-go/selkie/internal/node/delivery"
	"github.com/selkie-go/selkie/internal/node/discovery"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/peer"
	"github.com/selkie-go/selkie/internal/node/storage"
)

// These are the errors of a [Node]. They may come wrapped, so compare them with [errors.Is].
var (
	// ErrClosed means that the node was closed.
	ErrClosed error
	// ErrNoSeed means that no seed has answered. It is wrapped with a likely reason for each.
	ErrNoSeed error
	// ErrDataDirInUse means that another node uses [Config.DataDir], in this process or another
	// one.
	ErrDataDirInUse error
	// ErrNotMember means that an identity is not that of an active member.
	ErrNotMember error
	// ErrNoTopic means that a member has neither listed the name in [Config.Topics] nor called
	// [Node.Topic] with it, or is too old to have topics.
	ErrNoTopic error
	// ErrUnconfirmed means that other members have not confirmed some data of this node. It may
	// still arrive while the node runs. [Node.Sync] and [Node.Leave] wrap it.
	ErrUnconfirmed error
)

// The parts of a node define the errors. They are assigned here so that the documentation shows no
// internal package. No variable of this package may therefore be initialised with them.
func init() {
	ErrClosed = loop.ErrClosed
	ErrNoSeed = discovery.ErrNoSeed
	ErrDataDirInUse = storage.ErrInUse
	ErrNotMember = peer.ErrNotMember
	ErrNoTopic = delivery.ErrNoTopic
	ErrUnconfirmed = delivery.ErrUnconfirmed
}
