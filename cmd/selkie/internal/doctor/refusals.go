package doctor

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/escape"
)

// NoteRefusal records the error of a request for the evidence of a check, if the agent has withheld
// it because of the token or a limit.
func (e *Evidence) NoteRefusal(err error, check string) {
	withheld := []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests, http.StatusServiceUnavailable}
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || !slices.Contains(withheld, refusal.Status) {
		return
	}
	if e.refusals == nil {
		e.refusals = make(map[string]string)
	}
	e.refusals[check] = escape.Line(cmp.Or(refusal.Reason, http.StatusText(refusal.Status)))
}

// unlessRefused returns the findings of a check. If its evidence was withheld, it says so, and
// keeps only what is known to be wrong.
func (e *Evidence) unlessRefused(check string, found []Finding) []Finding {
	reason, isRefused := e.refusals[check]
	if !isRefused {
		return found
	}
	found = slices.DeleteFunc(found, func(f Finding) bool { return f.Level == OK || f.Level == Skipped })
	return append(found, Finding{Check: check, Level: Skipped, Text: "the agent has refused to tell: " + reason})
}
