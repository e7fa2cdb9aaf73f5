package explain

import (
	"slices"

	"github.com/selkie-go/selkie/internal/concern"
)

// A Handover says whether a drain or a failover is moving the lease of a service away from its
// holder.
type Handover uint8

// The states of a handover, in the order in which they occur.
const (
	NoHandover Handover = iota
	// HandoverOverdue means that the holder has failed its check for too long, and that no fit
	// standby has turned up.
	HandoverOverdue
	// HandoverPossible means that the holder is drained. It may be shutting down already, because
	// the tags of a drained service show only the reason of the drain.
	HandoverPossible
	HandoverBegun // The holder has been asked to shut down.
)

// advised returns a kind with the remedy for one or more services that share a concern. The least
// advanced handover counts, so that nobody is told just to wait for a service that needs a resume.
func advised(kind concern.Kind, handovers ...Handover) concern.Kind {
	h := slices.Min(handovers)
	if h == NoHandover {
		return kind
	}
	return kind.WithRemedy(h.Remedy(concern.AnyLease, "--service NAME=PORT"))
}

// Remedy returns the advice for a lease whose handover is overdue, is possible or has begun.
// serviceFlags are the flags with which a standby names the services of the lease.
func (h Handover) Remedy(lease, serviceFlags string) string {
	if h == HandoverOverdue {
		return "nobody can replace the failing holder: repair its server, or run 'selkie lead " + lease + " " + serviceFlags +
			" -- COMMAND' on a machine that is fit and not drained"
	}
	if h == HandoverBegun {
		return concern.AwaitHolder(lease)
	}
	return "if a standby waits, a drained holder shuts down: " + concern.AwaitHolder(lease) +
		"; otherwise " + concern.ServiceDrained.Remedy
}
