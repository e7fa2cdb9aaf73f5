package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/selkie-go/selkie/internal/escape"
)

// These are the limits of a [ClaimsRequest].
const (
	MaxClaims      = 1024    // A group has no more leases than that.
	MaxClaimsBytes = 1 << 20 // This limits the body.
)

// A ClaimsRequest acquires or renews several leases at once. None of them waits.
type ClaimsRequest struct {
	Claims []Claim `json:"claims"`
}

// A Claim is an [AcquireRequest] with the name of its lease.
type Claim struct {
	Lease string `json:"lease"`
	AcquireRequest
}

// A ClaimsAnswer has a result for each claim of a [ClaimsRequest], in the same order.
type ClaimsAnswer struct {
	Results []ClaimResult `json:"results"`
}

// A ClaimResult is what the request for a single lease would have answered.
type ClaimResult struct {
	Status int `json:"status"`
	*Granted
	Error string `json:"error,omitempty"`
}

func (r *ClaimsRequest) check(f *fields) error {
	if err := cmp.Or(f.onlyKnown(), f.require("claims")); err != nil {
		return err
	}
	isClaimed := make(map[string]bool, len(r.Claims))
	for i, c := range r.Claims {
		if isClaimed[c.Lease] {
			return fmt.Errorf("claims[%d]: the lease %s is claimed twice", i, escape.Short(c.Lease))
		}
		isClaimed[c.Lease] = true
	}
	return nil
}

func (c *Claim) check(f *fields) error {
	if c.Wait {
		return errors.New("only the request for a single lease can wait")
	}
	err := cmp.Or(c.AcquireRequest.check(f), f.require("lease"))
	c.TimeoutSeconds = 0 // The check has filled in the default for a wait.
	return err
}

// storeClaims decodes each claim by the rules of the request for a single lease.
func storeClaims(field string, list json.RawMessage, claims *[]Claim) error {
	return storeObjects(field, list, MaxClaims, claims, func(*Claim) error { return nil })
}
