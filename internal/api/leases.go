package api

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"
)

// How long a request waits for a lease.
const (
	DefaultLeaseWait = 30 * time.Second
	MaxLeaseWait     = time.Minute
)

// A FoundRequest founds the group that grants leases.
type FoundRequest struct {
	Voters []string `json:"voters,omitempty"` // names of members
	Force  bool     `json:"force,omitempty"`
}

// An AcquireRequest acquires or renews a lease.
type AcquireRequest struct {
	Holder         string  `json:"holder"`
	Wait           bool    `json:"wait,omitempty"`
	TimeoutSeconds float64 `json:"timeout_seconds,omitempty"` // of Wait
}

// A Granted answers an AcquireRequest.
type Granted struct {
	Token        uint64  `json:"token"`
	ValidSeconds float64 `json:"valid_seconds"` // from when the client sent the request
}

// A ReleaseRequest releases a lease.
type ReleaseRequest struct {
	Holder string `json:"holder"`
}

func (r *FoundRequest) check(f *fields) error {
	for i, name := range r.Voters {
		if r.Voters[i] = strings.TrimSpace(name); r.Voters[i] == "" {
			return fmt.Errorf("voters[%d] is empty", i)
		}
	}
	return f.onlyKnown()
}

// The holder is not trimmed, because two holders must never become one.
func (r *AcquireRequest) check(f *fields) error {
	// Somebody who sends a TTL, as other lock services allow, must learn that it would not apply.
	switch err := cmp.Or(f.onlyKnown(), f.require("holder")); {
	case err != nil:
		return err
	case !f.has("timeout_seconds"):
		r.TimeoutSeconds = DefaultLeaseWait.Seconds()
	case !r.Wait:
		return errors.New("timeout_seconds limits a wait, but wait is not true")
	case r.TimeoutSeconds <= 0 || r.TimeoutSeconds > MaxLeaseWait.Seconds():
		return fmt.Errorf("timeout_seconds must be more than 0 and at most %v", MaxLeaseWait.Seconds())
	}
	return nil
}

func (r *ReleaseRequest) check(f *fields) error { return cmp.Or(f.onlyKnown(), f.require("holder")) }
