package discovery

import (
	"context"
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/selkie-go/selkie/internal/node/discovery/seedset"
	"github.com/selkie-go/selkie/internal/node/link"
	"github.com/selkie-go/selkie/swim"
)

// This file goes on asking the addresses that have not answered a call of Join.

// A LateStep is what remains to do for a member that has answered at an address after the call of
// Join. It may wait, and does not run on the loop.
type LateStep func(ctx context.Context, at netip.AddrPort, member swim.ID) error

// askLater goes on asking an address, and takes a step for the member that answers there. The step
// replaces an earlier one. At most MaxSeeds addresses are asked in this way.
func (d *Finder) askLater(seed swim.ID, step LateStep) {
	at := seed.Addr()
	d.stopAskingLater(at)
	if len(d.awaited) >= seedset.MaxSeeds {
		return
	}
	ctx, cancel := context.WithCancel(d.loop.Context())
	d.awaited[at] = cancel
	d.loop.Go(func() {
		member, err := d.awaitAnswer(ctx, seed)
		if err == nil {
			err = step(ctx, at.AddrPort(), member)
		}
		d.loop.DoIfOpen(func() {
			if ctx.Err() != nil { // A later call of Join has taken the address over.
				return
			}
			d.stopAskingLater(at)
			if err != nil {
				d.loop.Log().Warn("a seed that has answered late was not joined", "error", err)
			}
		})
	})
}

// stopAskingLater ends what askLater has begun for an address, if anything.
func (d *Finder) stopAskingLater(at swim.Addr) {
	if cancel := d.awaited[at]; cancel != nil {
		cancel()
		delete(d.awaited, at)
	}
}

func (d *Finder) awaitAnswer(ctx context.Context, seed swim.ID) (member swim.ID, err error) {
	answer, err := d.requests.Repeat(ctx, seed, everLater, func(number uint64) error {
		d.requests.Send(link.KindWho, seed, binary.BigEndian.AppendUint64(nil, number))
		return nil
	})
	if err != nil {
		return swim.ID{}, err
	}
	return answer.From, nil
}

// joinIfPasses returns the step that joins a stranger, if that one passes a screen.
func (d *Finder) joinIfPasses(screen Screen) LateStep {
	return func(ctx context.Context, at netip.AddrPort, member swim.ID) error {
		isStranger := d.loop.Ask(func() bool { return d.isStranger(member) })
		if !isStranger {
			return nil
		}
		if err := screen(ctx, at, member); err != nil {
			return err
		}
		return d.loop.DoErr(func() error { return d.core.Announce(member, d.out) })
	}
}

// maxLateRetry is the longest time between two questions of askLater.
const maxLateRetry = 15 * time.Second

func everLater(yield func(time.Duration) bool) {
	for wait := firstRetry; yield(wait); {
		wait = min(2*wait, maxLateRetry)
	}
}
