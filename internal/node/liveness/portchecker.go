package liveness

import (
	"context"
	"errors"
	"net/netip"
	"syscall"
	"time"

	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/internal/node/loop"
	"github.com/selkie-go/selkie/internal/node/pace"
	"github.com/selkie-go/selkie/swim"
	tcp "github.com/selkie-go/selkie/transport/stream"
)

// A portChecker checks for the core whether the process of a member is gone. It opens a connection,
// which the machine refuses if no process listens, and then sends a datagram with our introduction.
// On foca's wire there is only the datagram.
type portChecker struct {
	env               *loop.Env
	period, roundTrip time.Duration
	handle            func(swim.ID, swim.Dialled)   // handle passes a result to the core.
	datagram          func(swim.ID) ([]byte, error) // datagram returns our introduction in its envelope.
	isReached         func(swim.ID) bool
	refuser           link.Refuser // refuser is nil if the transport cannot detect refused datagrams.
	streams           *link.Streams
	isForeign         bool
	budget            *pace.Budget

	running                 int
	count, refused, dropped uint64
}

// maxDials is how many dials run at once. Others are dropped, as are those that a busy node cannot
// afford: the core waits for none.
const maxDials = 64

// dial checks whether the process of a member is gone, and passes the result to the core. The loop
// calls it.
func (d *portChecker) dial(to swim.ID) {
	switch try := d.way(to); {
	case try == nil:
		return
	case d.running >= maxDials || !d.budget.AllowProbe():
		d.dropped++
	default:
		d.count++
		d.run(to, try)
	}
}

// A portCheck tests whether a member's port is closed. It returns 0 if the result is inconclusive.
type portCheck = func(context.Context) swim.Dialled

// way returns the check for a member, or nil if the transport does not support one.
func (d *portChecker) way(to swim.ID) portCheck {
	switch {
	case d.streams != nil:
		return func(ctx context.Context) swim.Dialled { return dialStream(ctx, d.streams, to.Addr().AddrPort()) }
	case d.isForeign:
		return d.byDatagram(to, swim.DialRefused, d.period)
	default:
		return nil
	}
}

func (d *portChecker) run(to swim.ID, try portCheck) {
	d.running++
	d.env.Go(func() {
		ctx, cancel := context.WithTimeout(d.env.Context(), d.period)
		defer cancel()
		result := try(ctx)
		d.env.DoIfOpen(func() {
			if d.running--; result != 0 {
				d.take(to, result)
			}
		})
	})
}

func (d *portChecker) take(to swim.ID, result swim.Dialled) {
	if d.handle(to, result); result != swim.DialRefused {
		return
	}
	if d.refused++; d.streams == nil || d.refuser == nil {
		return
	}
	// A dying process may close its UDP socket last, so an early datagram may not be refused
	// (rule 11.3).
	waits := []time.Duration{d.roundTrip / 64, d.roundTrip / 16, d.roundTrip / 4}
	if !d.isReached(to) { // Other members may have made the address up, so it gets only one datagram.
		waits = waits[2:]
	}
	if try := d.byDatagram(to, swim.DialClosed, waits...); try != nil {
		d.run(to, try)
	}
}

// byDatagram returns a check that sends one datagram per wait until the machine refuses, or nil if
// the transport cannot tell.
func (d *portChecker) byDatagram(to swim.ID, ifRefused swim.Dialled, waits ...time.Duration) portCheck {
	if d.refuser == nil {
		return nil
	}
	datagram, err := d.datagram(to)
	if err != nil {
		return nil
	}
	return func(ctx context.Context) swim.Dialled {
		for _, wait := range waits {
			once, cancel := context.WithTimeout(ctx, wait)
			isRefused := d.refuser.Refused(once, datagram, to.Addr().AddrPort())
			if cancel(); isRefused {
				return ifRefused
			}
		}
		return 0
	}
}

// dialStream opens a stream and closes it at once.
func dialStream(ctx context.Context, t *link.Streams, to netip.AddrPort) swim.Dialled {
	conn, err := t.Dial(ctx, to)
	switch {
	case err == nil:
		conn.Close()
		return swim.DialAccepted
	case errors.Is(err, syscall.ECONNREFUSED) && !errors.Is(err, tcp.ErrRejected):
		return swim.DialRefused
	}
	return 0
}
