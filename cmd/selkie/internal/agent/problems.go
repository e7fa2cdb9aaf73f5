package agent

import (
	"slices"

	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
)

// agentProblemKinds are the kinds of problems that only an agent has. Its metrics list each of
// them, even at 0.
var agentProblemKinds = []string{api.ProblemAdminCertificate, api.ProblemFiles, api.ProblemKeyFile, api.ProblemToken}

// problems returns the agent's own current problems, excluding the node's, for the API and the
// metrics.
func (g *agent) problems() []client.Problem {
	return slices.Concat(hookProblems(g.hooks), g.leases.problems(), g.keys.problems(), g.tokens.problems(), g.admin.problems(), g.host.problems())
}
