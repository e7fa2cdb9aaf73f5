package api

// The kinds of problems that only an agent has. They continue the kinds of a node.
const (
	// ProblemToken means that a token file is unusable, so the previous token is still in force.
	ProblemToken = "token"
	// ProblemKeyFile means that the key file has a key whose grace period has ended, and the agent cannot remove it.
	ProblemKeyFile = "key-file"
	// ProblemFiles means that the agent has run out of file descriptors.
	ProblemFiles = "files"
)
