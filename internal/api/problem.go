package api

// These kinds of problems are reported only by an agent, in addition to the values of
// selkie.ProblemKind.
const (
	// ProblemToken means that a token file is unusable, so the previous token is still in force.
	ProblemToken = "token"
	// ProblemKeyFile means that the key file has a key whose grace period has ended, and the agent
	// cannot remove it.
	ProblemKeyFile = "key-file"
	// ProblemFiles means that the agent has run out of file descriptors.
	ProblemFiles = "files"
)
