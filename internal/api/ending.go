package api

import "time"

// These times say how long an agent takes to end. The shipped unit and manifests must allow for
// them.
const (
	// DefaultLeaveTimeout is the default of --leave-timeout.
	DefaultLeaveTimeout = 5 * time.Second
	// EndTime is the longest time between leaving the cluster and the exit.
	EndTime = 5 * time.Second
)
