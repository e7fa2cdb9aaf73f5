package loop

import (
	"iter"
	"math/rand/v2"
	"time"

	"github.com/selkie-go/selkie/swim"
)

// Core has the methods of [swim.Core] that a node uses.
//
// It is an interface for the sake of the compiler, which compiles all of that generic type again in
// each package that can see it, even through a private field. That took seconds for each part, and
// for each package of a program that imports selkie. So no other package of a node may name the
// type.
type Core interface {
	Records

	Active() iter.Seq[swim.Member[swim.ID]]
	AddBroadcast(item []byte, rt swim.Runtime[swim.ID]) (accepted bool, err error)
	Announce(to swim.ID, rt swim.Runtime[swim.ID]) error
	AnnounceOnce(to swim.ID, rt swim.Runtime[swim.ID]) error
	Apply(known iter.Seq[swim.Update[swim.ID]], tell bool, rt swim.Runtime[swim.ID]) error
	AwaitRestarts(d time.Duration, rt swim.Runtime[swim.ID])
	Believe(credible func(swim.ID) bool)
	ChangeIdentity(next swim.ID, rt swim.Runtime[swim.ID]) error
	Configure(cfg swim.Config, rt swim.Runtime[swim.ID]) error
	Dismiss(id swim.ID, hasLeft bool, rt swim.Runtime[swim.ID]) (wasDoubted bool)
	Doubt(rt swim.Runtime[swim.ID])
	Doubted() iter.Seq[swim.Member[swim.ID]]
	Gossip(rt swim.Runtime[swim.ID]) error
	HandleData(packet []byte, rt swim.Runtime[swim.ID]) error
	HandleDial(to swim.ID, said swim.Dialled, rt swim.Runtime[swim.ID])
	HandleStream(with swim.ID, event swim.StreamEvent, rt swim.Runtime[swim.ID])
	HandleTimer(t swim.Timer[swim.ID], rt swim.Runtime[swim.ID]) error
	HandleUpdate(u swim.Update[swim.ID], rt swim.Runtime[swim.ID]) error
	Held() (to swim.ID, ok bool)
	Leave(rt swim.Runtime[swim.ID]) error
	MaxPayload() int
	MayBeCutOff() bool
	NumActive() int
	PreferredRelay() (relay swim.ID, ok bool)
	Probing() (target swim.ID, isUnanswered bool)
	Reading() bool
	SendState(to swim.ID, item []byte, rt swim.Runtime[swim.ID]) error
	SetMetadata(version uint64, rt swim.Runtime[swim.ID]) error
	SetSeeds(seeds []swim.ID, rt swim.Runtime[swim.ID]) error
	Stats() swim.Stats
	Sync(with swim.ID, rt swim.Runtime[swim.ID]) error
	Synced(with swim.ID) bool
	Unanswered(id swim.ID) bool
	UseConnections(hadHandshake func(with swim.ID, within time.Duration) bool)
}

// NewCore calls [swim.NewWithHandler]. It must not be inlined, or its callers would compile the
// generic core again.
//
//go:noinline
func NewCore(self swim.ID, cfg swim.Config, codec swim.Codec[swim.ID], random *rand.Rand, handler swim.BroadcastHandler[swim.ID]) (Core, error) {
	core, err := swim.NewWithHandler(self, cfg, codec, random, handler)
	if err != nil {
		return nil, err
	}
	return core, nil
}
