package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/selkie-go/selkie/internal/api"
)

// A ClaimResult is what [Client.AcquireClaim] would have returned for one claim.
type ClaimResult struct {
	Grant Grant
	Err   error
}

// AcquireClaims acquires or renews up to 1,024 leases in one request, and waits for none of them.
// For a program that holds many leases, that costs the agent a fraction of separate renewals.
//
// It returns a result for each claim, in the same order, or an error if the request as a whole has
// failed. Each [Grant.ValidFor] counts from the start of the call. The answer waits for the slowest
// claim, so leave out those that were refused, and contend for them with [Client.AcquireClaim].
func (c *Client) AcquireClaims(ctx context.Context, claims []Claim) ([]ClaimResult, error) {
	req := api.ClaimsRequest{Claims: make([]api.Claim, len(claims))}
	for i, claim := range claims {
		fields, err := claim.request()
		if err := errors.Join(err, checkText(claim.Lease)); err != nil {
			return nil, fmt.Errorf("claims[%d]: %w", i, err)
		}
		req.Claims[i] = api.Claim{Lease: claim.Lease, AcquireRequest: fields}
	}
	answer, err := post[api.ClaimsAnswer](ctx, c, "/api/v1/leases", req)
	if err != nil {
		return nil, err
	}
	if len(answer.Results) != len(claims) {
		return nil, fmt.Errorf("client: invalid answer: it has %d results for %d claims", len(answer.Results), len(claims))
	}
	results := make([]ClaimResult, len(claims))
	for i, result := range answer.Results {
		results[i].Grant, results[i].Err = grantIn(result)
	}
	return results, nil
}

func grantIn(result api.ClaimResult) (Grant, error) {
	switch {
	case result.Status != http.StatusOK:
		return Grant{}, &Error{Status: result.Status, Reason: result.Error}
	case result.Granted == nil:
		return Grant{}, errNoGrant
	}
	return grantOf(*result.Granted)
}
