package loop

import (
	"iter"
	"log/slog"
	"slices"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
)

// A Loop holds the protocol state, which one goroutine owns. Only the node and the components that
// need much of the core's API get the Loop. Other components get its [Records], or individual
// callbacks.
type Loop struct {
	*Env
	core    Core
	out     *swim.Outbox[swim.ID]
	wire    Wire
	receive func(link.Packet)
}

// A Config configures a loop.
type Config struct {
	Log  *slog.Logger // Log must never block.
	Wire Wire
	// Receive handles a packet of the protocol that came inside a message. It is called on the
	// loop.
	Receive func(link.Packet)
}

// New returns a loop that has no core yet.
func New(cfg Config) *Loop {
	l := &Loop{Env: newEnv(cfg.Log), wire: cfg.Wire, receive: cfg.Receive}
	l.out = swim.NewOutbox[swim.ID](l.Clock)
	return l
}

// SetCore gives the loop its core, before the node starts. The core cannot be made earlier, because
// its packet size depends on parts that need the loop.
func (l *Loop) SetCore(core Core) { l.core = core }

// Core returns the protocol's state machine.
func (l *Loop) Core() Core { return l.core }

// Outbox returns the [swim.Runtime] to pass to the core's methods, which collects their output.
func (l *Loop) Outbox() *swim.Outbox[swim.ID] { return l.out }

// Wire returns the packet format. Any goroutine may call it.
func (l *Loop) Wire() Wire { return l.wire }

// Receive handles a packet of the protocol that came inside a message.
func (l *Loop) Receive(packet link.Packet) { l.receive(packet) }

// Records gives read-only access to the core. Its methods may be called only on the loop.
type Records interface {
	Self() swim.Member[swim.ID]
	Member(swim.Addr) (swim.Member[swim.ID], bool)
	Known() iter.Seq[swim.Member[swim.ID]]
	State() iter.Seq[swim.Update[swim.ID]]
	Reached(swim.ID) bool
	Config() swim.Config
}

// IsActive reports whether the core lists exactly this identity as active.
func IsActive(core Records, id swim.ID) bool {
	m, ok := core.Member(id.Addr())
	return ok && m.ID == id && m.Active()
}

// IsDown reports whether the core lists exactly this identity as down.
func IsDown(core Records, id swim.ID) bool {
	m, _ := core.Member(id.Addr())
	return m.ID == id && m.State == swim.Down
}

// IsActive reports whether the core lists exactly this identity as active.
func (l *Loop) IsActive(id swim.ID) bool { return IsActive(l.core, id) }

// IsActiveAt reports whether the core lists an active member at an address.
func (l *Loop) IsActiveAt(at swim.Addr) bool {
	m, ok := l.core.Member(at)
	return ok && m.Active()
}

// AnswerPacket handles a packet of the protocol from a stream, and returns the core's replies. The
// loop calls it.
func (l *Loop) AnswerPacket(m link.Message) (answers [][]byte, err error) {
	packet := link.ReadPacket(m.Body)
	if packet.From != m.From {
		return nil, link.ErrMessage
	}
	sent := len(l.out.Packets)
	l.receive(packet)
	for _, p := range l.out.Packets[sent:] {
		if p.To.Addr() == m.From.Addr() {
			answers = append(answers, slices.Clone(p.Data))
		}
	}
	return answers, nil
}

// IsKnown reports whether there is a record of another member at an address. The loop calls it.
func (l *Loop) IsKnown(at swim.Addr) bool {
	_, ok := l.core.Member(at)
	return ok
}
