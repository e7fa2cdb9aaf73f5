package doctor

import (
	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/internal/access"
	"github.com/selkie-go/selkie/internal/concern"
)

// CheckHealth is the name of the check that repeats the agent's headline. The other checks have its
// details.
const CheckHealth = "health"

// problemsOf returns a finding for each cause of the agent's problems that belong to a check.
func (e *Evidence) problemsOf(check string) (found []Finding) {
	for _, p := range e.Problems {
		owner := "agent"
		if p.Kind == string(selkie.ProblemCertificate) {
			owner = "certificate"
		} else if concern.OfProblem(p.Kind).Area == concern.AreaLeases {
			owner = "leases"
		}
		if owner == check {
			found = append(found, access.FindingsOf(p.Concerns()...)...)
		}
	}
	return found
}

// health finds nothing if the agent has not judged it.
func health(e *Evidence) []Finding {
	if e.Health == nil {
		return nil
	}
	return access.FindingsOf(concern.Kind{Level: e.Health.Level}.With(e.Health.Headline))
}

// Failures counts the findings that have failed. The headline counts only if no other check has
// found its cause.
func Failures(findings []Finding) int {
	var headline, others int
	for _, f := range findings {
		switch {
		case f.Level != Failure:
		case f.Check == CheckHealth:
			headline++
		default:
			others++
		}
	}
	return max(headline, others)
}
