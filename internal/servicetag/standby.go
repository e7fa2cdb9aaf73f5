package servicetag

import "strings"

// This file has the failures with which an instance says that it waits for its lease. Callers of
// any release avoid such an instance, unless they know the mark of a replica.

const (
	// ReadyStandby is the failure of an instance that could replace the failing holder of its lease.
	ReadyStandby = StandbyPrefix + "ready to take over"
	// ListeningStandby is that of an instance that could replace a holder to which callers cannot
	// connect. It says nothing about a health check.
	ListeningStandby = StandbyPrefix + "listens for calls"
	// SuitedStandby is that of an instance that has the holder's labels, beside one that lacks them.
	SuitedStandby = StandbyPrefix + "has the holder's labels, and goes first"
	// WaitingStandby is that of an instance with a label that the holder lacks. It explains why the
	// callers of that label do not get the instance.
	WaitingStandby = StandbyPrefix + "waits for the lease, so its labels get no calls"
	// IdleStandby is that of a replica with nothing else to say, or of an instance that lacks a label
	// of the holder.
	IdleStandby = StandbyPrefix + "waits for the lease"

	// ReadLabel is the only label that a standby can serve. Any other may stand for the holder's
	// role: a replica a.db beside the holder b.db looks just like a primary that b.db has replaced.
	ReadLabel = "ro"
	// replicaPrefix replaces [StandbyPrefix] for a healthy standby that serves [ReadLabel]. Other
	// members and the module prom read it, so it cannot be reworded.
	replicaPrefix = StandbyPrefix + "serves " + ReadLabel + ": "
)

// IsReplica reports whether a failure is that of a standby that serves [ReadLabel].
func IsReplica(failure string) bool { return strings.HasPrefix(failure, replicaPrefix) }

// WithReplicaMark returns one of the constants of standbys as a replica announces it.
func WithReplicaMark(failure string) string {
	return replicaPrefix + strings.TrimPrefix(failure, StandbyPrefix)
}

// WithoutReplicaMark undoes [WithReplicaMark], and returns any other failure unchanged.
func WithoutReplicaMark(failure string) string {
	if rest, isReplica := strings.CutPrefix(failure, replicaPrefix); isReplica {
		return StandbyPrefix + rest
	}
	return failure
}

// WaitsForLease reports whether a failure says no more than that its instance lacks the lease.
func WaitsForLease(failure string) bool {
	switch WithoutReplicaMark(failure) {
	case ReadyStandby, ListeningStandby, SuitedStandby, WaitingStandby, IdleStandby:
		return true
	}
	return false
}
